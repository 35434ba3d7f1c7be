# The inventory hosts that form the cluster.
router_hosts_nodes: "{{ groups['router_hosts'] }}"

# The .deb file on the controller. Empty: router-hosts is installed already.
router_hosts_package: ""

# More options of `init` and `join`, such as [--address, 192.168.1.11] or [--vote, /mnt/nas/home].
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

# Whether the cluster follows the resolver's own entries, which another role can then keep writing. Whoever edits
# them can add names to all resolvers.
router_hosts_follow: "{{ router_hosts_allow_edits }}"
# Whether an edit elsewhere disables the resolver's old entry. A role that writes the entry then reports a change at
# each run, until its source loses that line.
router_hosts_allow_edits: false

# Whether `migrate` moves those entries to the cluster instead. With neither, they come and go as a virtual IP moves.
router_hosts_migrate: "{{ (router_hosts_vip | length > 0 and not router_hosts_follow | bool) or router_hosts_share | bool }}"
# Whether that migration shares Pi-hole's Local DNS Records. Pi-hole's users can then change the cluster's hosts.
router_hosts_share: false

# Whether a dnsmasq that gets its upstream servers by DHCP keeps the present ones. DHCP will soon name the virtual IP.
router_hosts_pin_upstream: "{{ router_hosts_vip | length > 0 }}"

# The virtual IP that this machine shares. Empty: none.
router_hosts_vip: ""

# More options of `vip add`, such as [--prefer] or [--ipv6, "fd00::53"].
router_hosts_vip_options: []

# Whether the play fails unless the cluster is healthy at its end, and how often it asks again, once a second.
router_hosts_require_healthy: true
router_hosts_health_retries: 60
