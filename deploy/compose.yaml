# A node for a resolver that runs in another container. Save this file as router-hosts/compose.yaml, beside the compose
# file of that resolver. docs/start/docker.md has the steps.
services:
  router-hosts:
    # From `docker load`; no registry has this image.
    image: router-hosts:0.11.0
    pull_policy: never
    container_name: router-hosts
    # Other nodes reach it at the address of the machine.
    network_mode: host
    # Its root service finds the process of the resolver, sends it a signal, and writes among its files. It needs no socket of
    # Docker. With SETGID and SETUID, the node itself gets another user, and no capability.
    pid: host
    user: "0:0"
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]
    volumes:
      - ./data:/data
      # The settings of the resolver, as in its own compose file; also /etc/dnsmasq.d if it reads that. AdGuard Home needs no such line.
      - ../etc-pihole:/etc/pihole
      # Better on another disk.
      - ./backups:/backups
    # A stop takes up to 45 s.
    stop_grace_period: 60s
    restart: unless-stopped
