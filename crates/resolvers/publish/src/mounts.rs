//! Reads the list of mounts of a process, `/proc/PID/mountinfo` (proc(5)). Each user may read that list.

use std::path::{Path, PathBuf};

/// One line of the list: `22 70 0:42 / /home rw,relatime shared:1 - ext4 /dev/sda1 rw`.
#[derive(Debug)]
pub struct Mount<'a> {
    /// The device number of the file system, `major:minor`.
    pub device: &'a str,
    /// The file or directory of that file system which is mounted.
    pub root: PathBuf,
    /// The path on which it is mounted.
    pub place: PathBuf,
    /// The type of the file system.
    pub kind: &'a str,
    /// The options of the file system.
    options: &'a str,
}

impl<'a> Mount<'a> {
    /// `None` for another line.
    pub fn parse(line: &'a str) -> Option<Self> {
        let (mount, file_system) = line.split_once(" - ")?;
        let mut mount = mount.split(' ').skip(2);
        let mut file_system = file_system.split(' ');
        Some(Self {
            device: mount.next()?,
            root: unescaped(mount.next()?).into(),
            place: unescaped(mount.next()?).into(),
            kind: file_system.next()?,
            options: file_system.nth(1)?,
        })
    }

    /// Where an overlay stores changes; `None` for other file systems and read-only overlays.
    pub fn upper_directory(&self) -> Option<PathBuf> {
        let mut options = self.options.split(',');
        let path = options.find_map(|option| option.strip_prefix("upperdir="))?;
        Some(unescaped(path).into())
    }
}

/// The mounts of one process.
#[derive(Debug)]
pub struct Mounts<'a>(pub Vec<Mount<'a>>);

impl<'a> Mounts<'a> {
    /// Parses the list.
    pub fn parse(mountinfo: &'a str) -> Self {
        Self(mountinfo.lines().filter_map(Mount::parse).collect())
    }

    /// The file system that has `path`, and the path in it. These two are the same for all processes.
    pub fn source(&self, path: &Path) -> Option<(&'a str, PathBuf)> {
        // The last one of several at the same place hides the others.
        let around = self.0.iter().filter(|mount| path.starts_with(&mount.place));
        let mount = around.max_by_key(|mount| mount.place.components().count())?;
        Some((mount.device, moved(path, &mount.place, &mount.root)?))
    }

    /// The path at which this process has what another process has mounted; `None` if it has no way there.
    pub fn path_of(&self, theirs: &Mount<'_>) -> Option<PathBuf> {
        let same = self.0.iter().filter(|own| own.device == theirs.device);
        let mut paths = same.filter_map(|own| moved(&theirs.root, &own.root, &own.place));
        paths.find(|path| self.source(path) == Some((theirs.device, theirs.root.clone())))
    }
}

/// `path` with the beginning `to` instead of `from`; `None` if it has another beginning.
pub fn moved(path: &Path, from: &Path, to: &Path) -> Option<PathBuf> {
    let rest = path.strip_prefix(from).ok()?;
    Some(to.components().chain(rest.components()).collect())
}

/// Replaces the kernel's escapes, three octal digits: `\040` is a space.
fn unescaped(text: &str) -> String {
    let mut parts = text.split('\\');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let code = part.get(..3).map(|digits| u8::from_str_radix(digits, 8));
        match (code, part.get(3..)) {
            (Some(Ok(code)), Some(rest)) => {
                plain.push(char::from(code));
                plain.push_str(rest);
            }
            _ => {
                plain.push('\\');
                plain.push_str(part);
            }
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_are_replaced() {
        for (text, expected) in [
            ("/plain", "/plain"),
            ("\\040a\\134\\011", " a\\\t"),
            ("a\\04", "a\\04"),
            ("a\\0é", "a\\0é"),
            ("\\999", "\\999"),
        ] {
            assert_eq!(unescaped(text), expected);
        }
    }

    #[test]
    fn the_mount_of_a_container_is_found_among_those_of_the_machine() {
        let own = Mounts::parse(
            "1 0 8:1 /@ / rw - btrfs /dev/sda1 rw\n\
             2 1 8:1 /@home /home rw - btrfs /dev/sda1 rw\n\
             3 1 8:17 / /mnt/my\\040disk rw - ext4 /dev/sdb1 rw\n\
             4 1 0:40 / /srv rw - tmpfs tmpfs rw\n",
        );
        for (device, root, expected) in [
            ("8:1", "/@home/pi/etc-pihole", Some("/home/pi/etc-pihole")),
            ("8:1", "/@/opt/dnsmasq.conf", Some("/opt/dnsmasq.conf")),
            ("8:17", "/", Some("/mnt/my disk")),
            // Another mount hides it.
            ("8:1", "/@/srv/pihole", None),
            ("8:1", "/@other/pihole", None),
            ("8:33", "/pihole", None),
        ] {
            let line = format!("9 8 {device} {root} /etc/pihole rw - ext4 /dev/sda1 rw");
            let found = own.path_of(&Mount::parse(&line).unwrap());
            assert_eq!(found.as_deref().and_then(Path::to_str), expected, "{line}");
        }
    }
}
