# The compose file that version 0.5.0 recommended, with the image of this version.
services:
  pihole:
    image: pihole/pihole:latest
    # Both containers use the address of the machine.
    network_mode: host
    # Starts Pi-hole as its image does, beside a loop that reloads it when the node has replaced the hosts file.
    # The loop is here because a container that shares the processes of another is killed when that one stops.
    # Compose reads `$$` as `$`.
    entrypoint:
      - bash
      - -c
      - |
        reload() {
          pid=$$(grep -s . /run/pihole-FTL.pid) && grep -qsx "Name:.pihole-FTL" "/proc/$$pid/status" || return
          # SIGHUP would end a Pi-hole without a handler, which has yet to read the file.
          if grep -q "^SigCgt:.*[13579bdf]$$" "/proc/$$pid/status"; then kill -HUP "$$pid"; fi
        }
        # Descriptor 3 is the file of the last reload. Descriptor 4 stays empty: reading it waits without a process.
        while read -r -t 0.2 -u 4 || true; do
          [[ -f /router-hosts/hosts && ! /router-hosts/hosts -ef /dev/fd/3 ]] || continue
          exec 3</router-hosts/hosts
          reload || echo "router-hosts: no reload, because pihole-FTL does not run"
          sleep 0.8
        done 3</dev/null 4<> <(:) &
        exec start.sh
    environment:
      # `local=` forwards no query for the domain: delete it if another server has names there.
      # Pi-hole's page cannot change this setting any more: append your own lines, each after a `;`.
      FTLCONF_misc_dnsmasq_lines: addn-hosts=/router-hosts/hosts;local=/lan/
    volumes:
      - ./etc-pihole:/etc/pihole
      # The directory, not the file: the node replaces the file.
      - ./hosts:/router-hosts:ro
    restart: unless-stopped

  node:
    # From `docker load`; no registry has this image.
    image: router-hosts:0.11.0
    pull_policy: never
    network_mode: host
    volumes:
      - ./data:/data
      - ./hosts:/hosts
    # A stop takes up to 45 s.
    stop_grace_period: 60s
    restart: unless-stopped
