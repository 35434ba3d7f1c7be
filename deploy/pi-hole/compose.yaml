# A node beside a Pi-hole container. docs/guides/pi-hole.md has the steps before the first start.
services:
  pihole:
    image: pihole/pihole:latest
    # Both containers use the address of the machine.
    network_mode: host
    environment:
      # The image of the node has no shell for a hook, so Pi-hole watches the directory.
      # `local=` forwards no query for the domain: delete it if another server has names there.
      # Pi-hole's page cannot change this setting any more: append your own lines, each after a `;`.
      FTLCONF_misc_dnsmasq_lines: hostsdir=/router-hosts;local=/lan/
    volumes:
      - ./etc-pihole:/etc/pihole
      # The directory, not the file: the node replaces the file.
      - ./hosts:/router-hosts:ro
    restart: unless-stopped

  node:
    # From `docker load`; no registry has this image.
    image: router-hosts:0.5.0
    pull_policy: never
    network_mode: host
    volumes:
      - ./data:/data
      - ./hosts:/hosts
    # A stop takes up to 45 s.
    stop_grace_period: 60s
    restart: unless-stopped
