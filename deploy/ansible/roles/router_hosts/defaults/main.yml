# The inventory hosts that form the cluster.
router_hosts_nodes: "{{ groups['router_hosts'] }}"

# The .deb file on the controller. Empty: router-hosts is installed already.
router_hosts_package: ""

# More options of `init` and `join`, such as [--address, 192.168.1.11], [--vote, /mnt/nas/home] or [--witness].
router_hosts_node_options: []

# The site of the node. Empty: the role leaves the site as it is.
router_hosts_site: ""

# The file for `router-hosts apply`, on the controller. Empty: the role changes no names.
router_hosts_names_file: ""

# The resolver to connect: dnsmasq, unbound or pihole. Empty: none.
router_hosts_resolver: dnsmasq

# The packages of the resolver. Pi-hole has its own installer.
router_hosts_resolver_packages: "{{ [router_hosts_resolver] | intersect(['dnsmasq', 'unbound']) }}"

# More options of `dns connect`, such as [--zone, home.example.net] or [--upstream, 192.168.1.1].
router_hosts_connect_options: []

# What becomes of the resolver's own entries. A resolver that is connected already stays as it is until you set this.
#   read-only: all resolvers get them, and other roles can keep writing them.
#   follow:    an edit elsewhere also disables the old entry, and Pi-hole shares its Local DNS Records. A role that
#              writes the entry then reports a change at each run, until its source loses that line.
#   leave:     they stay in this resolver, so they come and go as a virtual IP moves. This does not end following.
router_hosts_entries: "{{ 'leave' if router_hosts_was_connected else 'read-only' }}"

# The virtual IP that this machine shares. Empty: none.
router_hosts_vip: ""

# More options of `vip add`, such as [--no-prefer] or [--ipv6, "fd00::53"].
router_hosts_vip_options: []

# Whether the play fails unless the cluster is healthy at its end, and how often it asks again, once a second.
router_hosts_require_healthy: true
router_hosts_health_retries: 60
