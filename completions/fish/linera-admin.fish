# Made by scripts/admin-reference from lib/control/operations.def; do not edit.
function __linera_admin_words
    set -l current (commandline -ct)
    set -l place ''
    set -l option ''
    set -l found ''
    for word in (commandline -opc)[2..]
        if test -n "$option"
            set option ''
        else if contains -- $word --certs --format --from --http --out --table --timeout --to --uses --valid -F -t
            set option $word
        else if not string match -q -- '-*' $word
            set place $place(string replace -a -- / . $word)/
        end
    end
    test -z "$option"; and string match -q -- '-*' "$current"; and set option -
    switch "$place$option"
        case ''; set found 'init status doctor recover top events version operations settings node statement range job cert join-token'
        case 'settings/'; set found 'get set reset'
        case 'node/'; set found 'list show drain undrain decommission recommission'
        case 'statement/'; set found 'list allow'
        case 'range/'; set found 'list show split move lease scatter check'
        case 'job/'; set found 'list show pause resume cancel'
        case 'cert/'; set found 'init create-ca create-node create-client list rotate revoke'
        case 'join-token/'; set found 'create list revoke'
        case 'settings/get/'; set found ':settings'
        case 'settings/set/*/'; set found ''
        case 'settings/set/'; set found ':settings'
        case 'settings/reset/'; set found ':settings'
        case 'node/show/'; set found ':node list'
        case 'node/drain/*-'; set found '--allow-underreplicated'
        case 'node/drain/'; set found ':node list'
        case 'node/undrain/'; set found ':node list'
        case 'node/decommission/*-'; set found '--allow-underreplicated --yes'
        case 'node/decommission/'; set found ':node list'
        case 'node/recommission/'; set found ':node list'
        case 'statement/allow/'; set found ':statement list'
        case 'range/list/*-'; set found '--table --hot'
        case 'range/show/'; set found ':range list'
        case 'range/move/*--from'; set found ':node list'
        case 'range/move/*--to'; set found ':node list'
        case 'range/move/*-'; set found '--from --to'
        case 'range/move/'; set found ':range list'
        case 'range/lease/*--to'; set found ':node list'
        case 'range/lease/*-'; set found '--to'
        case 'range/lease/'; set found ':range list'
        case 'range/check/*-'; set found '--table'
        case 'job/show/'; set found ':job list'
        case 'job/pause/'; set found ':job list'
        case 'job/resume/'; set found ':job list'
        case 'job/cancel/'; set found ':job list'
        case 'cert/init/*-'; set found '--uses --valid'
        case 'cert/create-ca/*-'; set found '--valid'
        case 'cert/create-node/*--out'; set found ':files'
        case 'cert/create-node/*-'; set found '--valid --out'
        case 'cert/create-client/*--out'; set found ':files'
        case 'cert/create-client/*-'; set found '--admin --valid --out'
        case 'cert/rotate/*-'; set found '--authority'
        case 'cert/revoke/*-'; set found '--force --yes'
        case 'join-token/create/*-'; set found '--uses --valid'
        case 'join-token/revoke/'; set found ':join-token list'
        case 'init/*-'; set found '--force'
        case 'recover/*-'; set found '--dry-run --yes'
        case 'events/*-'; set found '--follow'
        case '*--certs'; set found ':files'
        case '*-F' '*--format'; set found 'table csv tsv json ndjson markdown vertical unaligned html'
    end
    test "$option" = -; and set found "--http --certs --format --no-header --wide --timeout --help --version $found"
    switch "$found"
        case :files; __fish_complete_path "$current"
        case ':*'; linera-admin --format tsv --no-header (string sub -s 2 $found | string split ' ') 2>/dev/null | cut -f 1
        case '*'; string split -n -- ' ' $found
    end
end
complete -c linera-admin -f -a '(__linera_admin_words)'
