set -l models append register bank set long-fork write-skew monotonic locks notify ledger routines
set -l levels serializable repeatable-read read-committed
set -l formats table csv tsv json ndjson markdown vertical unaligned html
complete -c linera-chaos -n '__fish_is_nth_token 1' -f -a 'run sim workload check inject heal status history'
complete -c linera-chaos -n '__fish_is_nth_token 2; and __fish_seen_subcommand_from run' -f -a 'mixed kill partition pause disk clock'
complete -c linera-chaos -n '__fish_is_nth_token 2; and __fish_seen_subcommand_from workload' -f -a "$models"
complete -c linera-chaos -n '__fish_is_nth_token 2; and __fish_seen_subcommand_from history' -f -a convert
complete -c linera-chaos -n '__fish_is_nth_token 2; and __fish_seen_subcommand_from inject' -f -a 'kill pause partition isolate delay loss clock-skew disk-slow disk-full disk-error corrupt-sst'
complete -c linera-chaos -n '__fish_is_nth_token 3; and __fish_seen_subcommand_from inject' -f -a 'leader random all halves majority ring bridge one-way'
complete -c linera-chaos -n '__fish_seen_subcommand_from run inject heal status' -l cluster -r -d 'directory or addresses'
complete -c linera-chaos -n '__fish_seen_subcommand_from run workload' -l url -x -d servers
complete -c linera-chaos -n '__fish_seen_subcommand_from run workload' -s c -l clients -x -d 'one operation at a time each'
complete -c linera-chaos -n '__fish_seen_subcommand_from run workload' -s d -l duration -x -d 'how long'
complete -c linera-chaos -n '__fish_seen_subcommand_from run workload' -s r -l rate -x -d 'operations a second'
complete -c linera-chaos -n '__fish_seen_subcommand_from run workload check' -l isolation -x -a "$levels" -d level
complete -c linera-chaos -n '__fish_seen_subcommand_from run sim workload inject' -l seed -x -d 'of random choices'
complete -c linera-chaos -n '__fish_seen_subcommand_from run workload' -s p -l progress -d 'lines on stderr'
complete -c linera-chaos -n '__fish_seen_subcommand_from run sim' -s w -l workload -x -a "$models" -d 'what clients do'
complete -c linera-chaos -n '__fish_seen_subcommand_from run' -l ranges -x -d 'split, merge and move so many'
complete -c linera-chaos -n '__fish_seen_subcommand_from run' -l history -r -d 'keep the histories'
complete -c linera-chaos -n '__fish_seen_subcommand_from workload' -s n -l operations -x -d 'end after so many'
complete -c linera-chaos -n '__fish_seen_subcommand_from workload' -s k -l keys -x -d 'in use at a time'
complete -c linera-chaos -n '__fish_seen_subcommand_from workload' -l writes-per-key -x -d 'then another'
complete -c linera-chaos -n '__fish_seen_subcommand_from workload heal' -s t -l timeout -x -d 'how long to wait'
complete -c linera-chaos -n '__fish_seen_subcommand_from check' -s m -l model -x -a "$models" -d 'what the operations mean'
complete -c linera-chaos -n '__fish_seen_subcommand_from check' -l real-time -x -a 'strict key none' -d 'what begin and end count for'
complete -c linera-chaos -n '__fish_seen_subcommand_from check' -l total -x -d 'bank: in all accounts'
complete -c linera-chaos -n '__fish_seen_subcommand_from run check status' -s F -l format -x -a "$formats" -d 'how to print'
complete -c linera-chaos -n '__fish_seen_subcommand_from check status' -l no-header -d 'no names of columns'
complete -c linera-chaos -n '__fish_seen_subcommand_from inject' -l for -x -d 'then heal it'
complete -c linera-chaos -n '__fish_seen_subcommand_from inject' -l by -x -d 'how much'
complete -c linera-chaos -n '__fish_seen_subcommand_from inject' -l jitter -x -d 'up to so much more'
complete -c linera-chaos -n '__fish_seen_subcommand_from inject' -l percent -x -d 'of all messages'
complete -c linera-chaos -n '__fish_seen_subcommand_from history' -l to -x -a 'edn ndjson' -d format
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -s w -l workload -x -a backup -d 'what clients do'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -l seeds -x -d 'a range, as 1..100'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -s n -l nodes -x -d 'how many'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -l minutes -x -d 'of simulated time'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -l seconds -x -d 'of simulated time'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -s f -l faults -x -a 'kill power blackout pause partition latency reset clock disk-slow disk-full disk-error lease split move disk-rot disk-loss disk-old join leave region-kill region-cut region-slow placement none' -d 'only this one'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -s j -l jobs -x -d 'seeds at a time'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -l trace -r -d 'what nodes log'
complete -c linera-chaos -n '__fish_seen_subcommand_from sim' -l topology -r -d 'regions and distances'
complete -c linera-chaos -s h -l help -d help
complete -c linera-chaos -l version -d version
