#!/bin/sh
# The requests `entries` and `disable` of the receiver, which turn the router's own entries into comments (ADR 86).
#
# They need the file `allow-edits` in this directory, which no request can create. The node gives only positions in a listing
# of this script. /etc/router-hosts-copy/disabled keeps the lines, because `uci commit` drops comments.
#
#   copy the files ──► compare the listing ──► write ──► check ──► reload or restart
#                                                          └── a failure ──┴──► put the files back, restart
#
# dnsmasq can start after each step. If the script is killed, its guard continues with the check.
# shellcheck disable=SC2154,SC2015 # the receiver sets these variables; the reply after `||` is for a failure of any step

# The files that dnsmasq reads and no program generates, each after its syntax.
# shellcheck disable=SC2086 # lists of paths
user_files() (
    set -f
    {
        [ "$kind" != openwrt ] || echo uci /etc/config/dhcp
        files $sources | sort | sed 's/^/options /'
        files $own | sort | sed 's,^/etc/ethers$,ethers &,; s,^/,dhcp-hosts /,'
        for file in $(loaded_hosts); do echo "hosts $file"; done
    } | awk '!seen[$0]++' | while read -r syntax file; do
        case "$kind $(readlink -f "$file")" in
        *' /tmp/'* | *' /run/'* | *' /var/run/'* | 'openwrt /var/'* | *router-hosts-copy*) ;;
        *) [ ! -f "$file" ] || echo "$syntax $file" ;;
        esac
    done
)

# marks_in FILE: the marks of its disabled and enabled lines and of our section, and the lines that version 0.10.0 has disabled.
marks_in() {
    awk -v mark="$mark_pattern" '
        (bytes += length($0) + 1) > 524288 { exit }
        sub(/^# moved to router-hosts: /, "") { print "old-mark", $0; next }
        match($0, mark) { $0 = substr($0, RSTART); is_marked = 1 }
        is_marked || $1 == "option" && $2 == "router_hosts_marks" {
            gsub(/[^0-9]+/, " ")
            for (i = 1; i <= NF; i++) print "mark", $i
            is_marked = 0
        }' <"$1"
}

# Sets $marks to those of the user's files: the last 1,000 numbers, and 32 KiB of lines. Call it after the entries are read, so
# that a missing one has its mark. The marks of /etc/config/dhcp change only when OpenWrt generates its files with the entries.
# shellcheck disable=SC2034 # the receiver prints the marks
read_marks() {
    if [ "$kind" = openwrt ] && [ -e /etc/config/dhcp ] && [ "$generation" != "$marked_generation" ]; then
        marked_generation=$generation
        uci_marks=$(marks_in /etc/config/dhcp)
    fi
    marks=$({
        printf '%s\n' "$uci_marks"
        user_files | while read -r syntax file; do [ "$syntax" = uci ] || marks_in "$file"; done
    } | sort -ru | awk '
        $1 == "mark" && ++count <= 1000 || $1 == "old-mark" && (bytes += length($0) + 1) <= 32768')
}

# `test -w` of BusyBox is always true for root. OpenWrt would copy a file into its overlay for this test.
is_writable() { [ "$kind" = openwrt ] || (: >>"$1") 2>/dev/null; }

# Prints `file SYNTAX ACCESS PATH` for each file, and `line NUMBER TEXT` for its statements, within the limits of `contents`.
list_entries() {
    find_more_hosts
    user_files | while read -r syntax file; do
        if is_writable "$file"; then echo "file $syntax writable $file"; else echo "file $syntax read-only $file"; fi
        awk -v mark="$mark_pattern" '
            (bytes += length($0) + 1) > 262144 { exit }
            /^[ \t\r]*(#|$)/ { next }
            { sub(mark, "") }
            /^(address|local|server)=\/.*[\/#]$|^address=.*\/(0[.]0[.]0[.]0|::)$|^(0[.]0[.]0[.]0|127[.][0-9.]*|::1?)[ \t]/ {
                if (++blocks > 256) next
            }
            { print "line", NR, $0 }' <"$file"
    done | awk '(bytes += length($0) + 1) > 786432 { print "cut", "with the last entries"; exit } 1'
}

listing_sum() { printf '%s\n' "$entry_lines" | sha256sum | cut -c-64; }

send_entries() {
    allows_edits || { echo 'failed consent' && return; }
    read_settings
    entry_lines=$(list_entries)
    printf '%s\nlisted %s\nok\n' "$entry_lines" "$(listing_sum)"
}

# Prints the chosen lines of the listing as `FILE_NUMBER LINE_NUMBER restart|reload TEXT`. Fails unless they are whole entries
# that give a name its data: no setting, and nothing that blocks a name or selects devices.
chosen_lines() {
    awk -v chosen="$chosen" -v system_kind="$kind" -v quotes="'\"" '
        function end_section() {
            if (taken && (left || section !~ /^(domain|hostrecord|cname|host|srvhost|mxhost|dnsrr)$/)) is_refused = 1
            taken = left = 0
        }
        BEGIN {
            count = split(chosen, places, ",")
            for (i = 1; i <= count; i++) wanted[places[i]] = 1
            single = substr(quotes, 1, 1)
        }
        $1 == "file" { end_section(); file++; syntax = $2; section = ""; next }
        {
            number = $2; sub(/^line [0-9]+ /, ""); text = $0
            gsub("[" quotes "\r]", ""); sub(/[ \t]+(#.*)?$/, ""); sub(/^[ \t]+/, "")
        }
        syntax == "uci" && $1 == "config" { end_section(); section = $2 }
        !((file ":" number) in wanted) { left++; next }

        syntax == "uci" {
            bare = text; gsub("\\\\.|" single "[^" single "]*" single "|\"[^\"]*\"", "", bare); sub(/#.*/, "", bare)
            if (bare ~ "[;\\\\" quotes "]" || $2 ~ /^(tag|match_tag|networkid)$/ || $2 $3 == "ipignore") is_refused = 1
            if (section $1 $2 == "dnsmasqlistaddress") $0 = "address=" $3; else taken++
        }
        syntax == "options" && !/^(address|cname|dhcp-host|dns-rr|(mx|srv)-host|(host|txt|ptr|caa|naptr)-record)[ \t]*=/ { is_refused = 1 }
        /(^|[ \t,\/])(0[.]0[.]0[.]0|127[.][0-9.]*|::1?)([ \t,]|$)/ || /^address.*([\/#]$|\/#\/)/ { is_refused = 1 }
        (syntax == "dhcp-hosts" || /^dhcp-host/) && /(^|[=, ])(ignore *(,|$)|set:|tag:|net:)/ { is_refused = 1 }
        {
            # The jail of OpenWrt has the earlier inode of a replaced file.
            needs_restart = syntax == "uci" ? section != "domain" : syntax == "options" || system_kind == "openwrt"
            print file, number, needs_restart ? "restart" : "reload", text
            found++
        }
        END { end_section(); exit is_refused || !found || found != count }'
}

# `apply` without a rollback leaves a snapshot that rpcd never restores. It then answers any confirmation with 5, "no data".
rollback_snapshot() {
    [ -s /var/run/rpcd/snapshot-files/dhcp ] || return 0
    ubus -S call uci confirm '{"ubus_rpc_session":"none"}' >/dev/null 2>&1 || [ $? = 5 ] || echo /var/run/rpcd/snapshot-files/dhcp
}

# Prints why the files must stay as they are for now. An edit in LuCI identifies its section by the position.
# shellcheck disable=SC2086,SC3013 # a list of paths; ash and dash have -nt
cause_to_wait() (
    set +f
    for file in /var/run/rpcd/uci-*/dhcp $(rollback_snapshot); do [ ! -s "$file" ] || { echo luci && exit; }; done
    set -f
    touch $run/now
    if [ -z "$(dnsmasq_pids)" ]; then
        echo stopped
    elif [ "$kind" = openwrt ] && [ -n "$(uci changes dhcp)" ]; then
        echo uncommitted
    elif [ "$kind" = openwrt ] && [ /etc/config/dhcp -nt "$main" ] && [ ! /etc/config/dhcp -nt $run/now ]; then
        echo unread
    elif is_restore_unread || is_unread "$pid_file" $sources; then
        echo unread
    fi
)

# Replies if there is a cause.
must_wait() { cause=$(cause_to_wait) && [ -n "$cause" ] && echo "waits $cause"; }

offer_disabling() {
    case $listed$chosen in '' | *[!0-9a-f:,]*) echo 'failed request' && return ;; esac
    allows_edits && [ -n "$records" ] || { echo 'failed consent' && return; }
    if is_busy || has_other_writer; then echo later && return; fi
    read_settings
    is_rejected || must_wait || receive "$records"
}

# Neither a lost connection nor a signal ends the transaction.
take_disabling() (
    trap '' HUP INT TERM
    mkdir $disabling 2>/dev/null || { echo later && exit; }
    read -r pid _ </proc/self/stat
    echo "$pid" >$disabling/owner
    start_guard
    if prepare_disabling && write_disabled; then finish_disabling; fi
    end_transaction
)

end_transaction() {
    rm -f "$previous"
    note_start
    rm -rf $disabling
}

# Continues a transaction whose process was killed.
resume_disabling() {
    read_settings
    if [ -e $disabling/begun ]; then touch $disabling/restart && finish_disabling; fi
    end_transaction
}

# Gives each file its NUMBER.path, NUMBER.before and NUMBER.after in $disabling. Replies if it fails.
prepare_disabling() {
    find_more_hosts
    user_files >$disabling/files
    numbers=$(echo "$chosen" | tr , '\n' | cut -d: -f1 | grep -E '^[1-9][0-9]{0,3}$' | sort -u)
    for number in $numbers; do
        file=$(sed -n "${number}s/^[^ ]* //p" $disabling/files)
        [ -n "$file" ] || { echo 'waits changed' && return 1; }
        echo "$file" >"$disabling/$number.path" && cat "$file" >"$disabling/$number.before" || { echo 'waits write' && return 1; }
    done

    entry_lines=$(list_entries)
    [ "$(listing_sum)" = "$listed" ] || { echo 'waits changed' && return 1; }
    printf '%s\n' "$entry_lines" | chosen_lines >$disabling/lines || { reject 'they are no plain entries'; return 1; }
    # A counter would go back with a file that is deployed or restored.
    new_mark=$(date +%s)
    for number in $numbers; do
        with_marks "$number" >"$disabling/$number.after" || { echo 'waits write' && return 1; }
    done

    fault=$(dnsmasq --test -C "$new" 2>&1 && sh $home/setup test </dev/null) || { reject "$fault"; return 1; }
    if grep -qE '^[0-9]+ [0-9]+ restart' $disabling/lines || [ "$(grep -v '^#' "$new")" != "$(grep -sv '^#' "$records")" ]; then
        touch $disabling/restart
    fi
    ! must_wait
}

# with_marks NUMBER: that file with its chosen lines as comments. `uci commit` drops those, so a section has the last 100 marks.
with_marks() {
    awk -v file="$1" -v syntax="$(sed -n "${1}s/ .*//p" $disabling/files)" -v mark="$mark_pattern" -v new="$new_mark" -v quote="'" '
        function print_list(words, count,    i, list) {
            for (i = count > 99 ? count - 98 : 1; i <= count; i++) if (words[i] != new) list = list words[i] " "
            print "\toption router_hosts_marks " quote list new quote
            has_list = 1
        }
        NR == FNR { if ($1 == file) is_chosen[$2] = 1; next }
        FNR in is_chosen {
            line_end = sub(/\r$/, "") ? "\r" : ""
            sub(mark, "")
            print "#" $0 " # router-hosts " new ": to enable it, remove only the first #" line_end
            next
        }
        syntax == "uci" && !has_list && $1 == "option" && $2 == "router_hosts_marks" {
            gsub(/[^0-9]+/, " ")
            count = split($0, numbers)
            print_list(numbers, count)
            next
        }
        { print }
        END {
            if (syntax != "uci" || has_list) exit
            print "\nconfig router_hosts " quote "router_hosts" quote
            print_list(numbers, 0)
        }' $disabling/lines "$disabling/$1.before"
}

# The records come last, and return first: dnsmasq does not start with an alias twice. Replies if it fails.
write_disabled() {
    # After a power cut without a node, only flash has the moved hosts.
    { [ "$kind" != openwrt ] || ! differs "$hosts" hosts || copy "$hosts" $home/hosts; } &&
        { [ ! -e "$records" ] || cat "$records"; } >"$previous" && touch $disabling/begun || { echo 'waits write' && return 1; }
    # A migration or removal that begins after this test waits until $previous is gone.
    if is_user_restarting || [ -d $run-lock ] || ! is_installed; then echo later && return 1; fi
    replace_files before after && put "$records" && return
    replace_files after before
    echo 'waits write'
    return 1
}

# replace_files FROM TO: fails if a file has other content than FROM, which the user has then written, and leaves that file.
replace_files() {
    result=0
    for path_file in "$disabling"/*.path; do
        read -r file <"$path_file"
        cmp -s "$file" "${path_file%.*}.$1" && sh $home/setup put "$file" <"${path_file%.*}.$2" || result=1
    done
    return $result
}

finish_disabling() {
    if ! fault=$(sh $home/setup test </dev/null); then
        put_back
        # Only after a kill can dnsmasq be stopped here.
        [ -n "$(dnsmasq_pids)" ] || load_files
        reject "$fault"
    elif ! load_files; then
        put_back
        touch $disabling/restart
        if load_files; then fault='dnsmasq has not started without them'; else fault='dnsmasq has not started again, so DNS and DHCP are down'; fi
        reject "$fault; see its log"
    else
        keep_records at-once
        write_journal
        echo ok
    fi
}

put_back() {
    [ ! -e "$previous" ] || restore_records
    replace_files after before
}

load_files() {
    if [ -e $disabling/restart ]; then
        set_now
        echo "$now" >$run/restarted
        restart || return
    elif [ "$kind" = openwrt ]; then
        /etc/init.d/dnsmasq reload
    else
        reload
    fi
    sh $home/setup listens
} </dev/null >/dev/null 2>&1

# The journal has the last 1,000 lines. Those of a file that a kill has left unchanged are not among them.
write_journal() {
    {
        [ ! -e $home/disabled ] || cat $home/disabled
        for path_file in "$disabling"/*.path; do
            read -r file <"$path_file"
            ! cmp -s "$file" "${path_file%.*}.before" || continue
            date -u "+# %Y-%m-%d %H:%M:%S UTC, from $file"
            number=${path_file##*/}
            sed -n "s/^${number%.*} [0-9]* [a-z]* //p" $disabling/lines
        done
    } | tail -n 1000 >$disabling/journal
    copy $disabling/journal $home/disabled || touch $run/unsaved
}
