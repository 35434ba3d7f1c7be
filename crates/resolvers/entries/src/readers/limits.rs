//! All limits of the readers, here and in the crate `importers`, each with its reason. The size of a file and the number of hosts are limited as for every
//! import (`hosts::limits`).

use hosts::limits::{IMPORT_ROWS_MAX, RECORD_BYTES_MAX, TEXT_BYTES_MAX};

/// Names of all hosts together, and of aliases: five for each host. Also the lines of files that are read several times.
pub const NAMES_MAX: usize = 5 * IMPORT_ROWS_MAX;

/// Names that aliases add to hosts: one for each host. Few lines can define many, because an alias belongs to every
/// address of its target.
pub const ALIAS_NAMES_MAX: usize = IMPORT_ROWS_MAX;

/// Records of one kind that are listed as left out; the rest is only counted. A longer list has no use.
pub const LEFT_OUT_MAX: usize = 10_000;

/// Invalid records among them. With more, the file is rejected, and its rest is not read: it is damaged, or has another
/// format.
pub const INVALID_MAX: usize = 10_000;

/// Characters of a record in that list: the width of a terminal.
pub const RECORD_CHARS_MAX: usize = 80;

/// Bytes of a TOML or YAML file. 50,000 hosts fit.
pub const CONFIG_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Bytes at the beginning of a file that are searched for signs of a program: those of the largest TOML or YAML file,
/// because its hosts may come last. Larger files repeat the same kinds of lines.
pub const DETECTED_BYTES_MAX: usize = CONFIG_BYTES_MAX;

/// Bytes of an OpenWrt configuration times its instances of dnsmasq, for each of which it is read.
pub const INSTANCE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Levels of a YAML file: ten times those of `AdGuard` Home. On one line, there can be millions.
pub const YAML_DEPTH_MAX: usize = 64;

/// Elements, texts and comments of an XML file. Each needs some 70 bytes of memory; 50,000 hosts have a million.
pub const XML_NODES_MAX: u32 = 1_000_000;

/// Attributes of an XML element: ten times those of the router programs. The parser compares each with all others.
pub const XML_ATTRIBUTES_MAX: u32 = 50;

/// Namespaces of an XML file, with the copies that an inner element with its own gets. The router programs have none.
pub const XML_NAMESPACES_MAX: u32 = 1000;

/// Files of an archive: three times those of the largest backups of Pi-hole.
pub const ARCHIVE_FILES_MAX: usize = 1000;

/// Bytes of all files of an archive that are unpacked.
pub const UNPACKED_BYTES_MAX: usize = TEXT_BYTES_MAX;

/// Words of a record in a zone file. With more, its data is too long in any case.
pub(crate) const ZONE_WORDS_MAX: usize = RECORD_BYTES_MAX + 16;

/// Name servers of a zone that are compared with its addresses: four times those of the root zone.
pub(crate) const ZONE_SERVERS_MAX: usize = 52;
