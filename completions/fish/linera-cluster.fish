complete -c linera-cluster -n '__fish_is_nth_token 1' -f -a 'start stop status kill restart pause resume add grow remove logs env sql console'
complete -c linera-cluster -l dir -r -d 'directory of the cluster'
complete -c linera-cluster -l nodes -x -d 'number of nodes'
complete -c linera-cluster -l shards -x -d 'ranges per new table'
complete -c linera-cluster -l base-port -x -d 'first port'
complete -c linera-cluster -l regions -x -d 'regions, assigned round-robin'
complete -c linera-cluster -l distances -d 'simulate real round-trip times'
complete -c linera-cluster -l format -x -a 'table json' -d 'output format'
complete -c linera-cluster -s h -l help -d help
complete -c linera-cluster -l version -d version
complete -c linera-cluster -l default-dialect -x -a '15 17' -d 'PostgreSQL version that a new cluster follows'
complete -c linera-cluster -l default-isolation -x -a 'serializable repeatable-read read-committed' -d 'default isolation level of a new cluster'
