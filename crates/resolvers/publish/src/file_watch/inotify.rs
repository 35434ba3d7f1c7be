//! The one inotify instance of a process, and the thread that passes its events on (inotify(7)).
//!
//! Each directory on the way to a file is watched for the next name, so renames, changed links and new directories show.
//! Only the file itself is watched for writes: a database beside it then causes no event, and a mounted file does.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::io::{self, ErrorKind};
use std::mem::{self, MaybeUninit};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Component, Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{fs, thread};

use parking_lot::Mutex;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::io::{Errno, ioctl_fionread};
use tokio::sync::watch;
use tokio::time::Instant;

use super::{OpenFiles, Pace, Writers};

/// The watches of one task. Dropping it removes those that no other task has.
#[derive(Debug)]
pub(super) struct Subscription {
    instance: &'static Instance,
    id: u64,
}

#[derive(Debug)]
struct Instance {
    descriptor: OwnedFd,
    subscribers: Mutex<BTreeMap<u64, Subscriber>>,
    has_failed: AtomicBool,
}

#[derive(Debug)]
struct Subscriber {
    /// By watch descriptor.
    interests: BTreeMap<i32, Interest>,
    events: watch::Sender<OpenFiles>,
}

/// What counts in a file or directory, apart from the events of the inode itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Interest {
    is_file: bool,
    names: BTreeSet<OsString>,
    /// Whether each entry that comes or goes counts.
    is_listed: bool,
}

impl Subscription {
    /// `None` if the process gets no inotify instance.
    pub(super) fn new(events: watch::Sender<OpenFiles>) -> Option<Self> {
        static INSTANCE: LazyLock<Option<Arc<Instance>>> = LazyLock::new(|| {
            let log =
                |cause: &io::Error| tracing::info!(%cause, "without inotify, files are polled");
            Instance::start().inspect_err(log).ok()
        });
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);

        let instance = INSTANCE.as_deref()?;
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let subscriber = Subscriber {
            interests: BTreeMap::new(),
            events,
        };
        instance.subscribers.lock().insert(id, subscriber);
        Some(Self { instance, id })
    }

    /// Watches `paths` from now on, and returns whether all are covered. Blocks.
    pub(super) fn replace(&self, paths: &[PathBuf], writers: Writers) -> bool {
        // This comes before the lock, because a network file system can hang.
        let mut wanted = BTreeMap::new();
        let mut is_complete = !self.instance.has_failed.load(Ordering::Relaxed);
        for path in paths {
            if let Err(cause) = add_way(path, &mut wanted) {
                tracing::debug!(path = %path.display(), %cause, "a file is polled");
                is_complete = false;
            }
        }

        let mut subscribers = self.instance.subscribers.lock();
        let mut interests = BTreeMap::<i32, Interest>::new();
        for (path, interest) in wanted {
            let flags = if interest.is_file { FILE } else { DIRECTORY };
            match inotify::add_watch(&self.instance.descriptor, &path, flags) {
                // Two mounts can lead to one inode.
                Ok(watch) => interests.entry(watch).or_default().merge(interest),
                // Its directory reports the end of each write.
                Err(Errno::ACCESS)
                    if interest.is_file && writers == Writers::Close && !is_mounted(&path) => {}
                Err(cause) => {
                    tracing::debug!(path = %path.display(), %cause, "a file is polled");
                    is_complete = false;
                }
            }
        }
        let Some(own) = subscribers.get_mut(&self.id) else {
            return false;
        };
        if own.interests != interests {
            // The last look was made without the new watches, so another one is due.
            own.events
                .send_modify(|open| open.retain(|(watch, _)| interests.contains_key(watch)));
            let earlier = mem::replace(&mut own.interests, interests);
            self.instance.remove_unused(&earlier, &subscribers);
        }
        is_complete
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut subscribers = self.instance.subscribers.lock();
        if let Some(own) = subscribers.remove(&self.id) {
            self.instance.remove_unused(&own.interests, &subscribers);
        }
    }
}

impl Instance {
    fn start() -> io::Result<Arc<Self>> {
        let instance = Arc::new(Self {
            descriptor: inotify::init(CreateFlags::CLOEXEC)?,
            subscribers: Mutex::default(),
            has_failed: AtomicBool::new(false),
        });
        let shared = Arc::clone(&instance);
        let read = move || {
            let Err(cause) = shared.pass_events();
            tracing::warn!(%cause, "cannot read the events of inotify, so files are polled");
            shared.has_failed.store(true, Ordering::Relaxed);
        };
        thread::Builder::new().name("inotify".into()).spawn(read)?;
        Ok(instance)
    }

    fn pass_events(&self) -> io::Result<Infallible> {
        let mut buffer = [MaybeUninit::uninit(); BUFFER_BYTES];
        let mut reader = inotify::Reader::new(&self.descriptor, &mut buffer);
        let mut pace = Pace::new(STORM_INTERVAL, READS_BURST);
        loop {
            for _ in 0..BATCH_MAX {
                let event = match reader.next() {
                    Err(Errno::INTR) => continue,
                    event => event?,
                };
                let name = event.file_name().unwrap_or_default().to_bytes();
                for subscriber in self.subscribers.lock().values() {
                    subscriber.note(event.wd(), OsStr::from_bytes(name), event.events());
                }
                if reader.is_buffer_empty() && ioctl_fionread(&self.descriptor)? == 0 {
                    break;
                }
            }
            // The kernel queues further events during this pause, without waking the thread.
            thread::sleep(pace.delay(Instant::now()).max(BATCH_PAUSE));
        }
    }

    fn remove_unused(
        &self,
        earlier: &BTreeMap<i32, Interest>,
        subscribers: &BTreeMap<u64, Subscriber>,
    ) {
        for watch in earlier.keys() {
            let has_watch = |subscriber: &Subscriber| subscriber.interests.contains_key(watch);
            if !subscribers.values().any(has_watch) {
                // The kernel has already removed that of a deleted file.
                _ = inotify::remove_watch(&self.descriptor, *watch);
            }
        }
    }
}

impl Subscriber {
    /// `name` is empty for an event of the watched inode itself.
    fn note(&self, watch: i32, name: &OsStr, flags: ReadFlags) {
        if flags.contains(ReadFlags::QUEUE_OVERFLOW) {
            self.events.send_modify(OpenFiles::clear);
        }
        let Some(interest) = self.interests.get(&watch) else {
            return;
        };
        let is_named = name.is_empty() || interest.names.contains(name);
        // Resolvers skip hidden files, such as the swap file that an editor keeps open.
        let is_in_list = interest.is_listed && !name.as_bytes().starts_with(b".");
        if !is_named && !is_in_list {
            return;
        }

        self.events.send_if_modified(|open| {
            let file = (watch, name.to_owned());
            let is_write = flags.intersects(ReadFlags::CREATE | ReadFlags::MODIFY);
            if is_write && !flags.contains(ReadFlags::ISDIR) {
                open.insert(file);
                return true;
            }
            if flags.contains(ReadFlags::ATTRIB) {
                return is_named;
            }
            let was_open = open.remove(&file);
            is_named || was_open || !flags.contains(ReadFlags::CLOSE_WRITE)
        });
    }
}

impl Interest {
    fn merge(&mut self, other: Self) {
        self.is_file |= other.is_file;
        self.is_listed |= other.is_listed;
        self.names.extend(other.names);
    }
}

/// Adds what the kernel passes on its way to `path`, as far as that exists. The keys of `wanted` contain no links.
fn add_way(path: &Path, wanted: &mut BTreeMap<PathBuf, Interest>) -> io::Result<()> {
    let mut rest = path::absolute(path)?;
    let mut reached = PathBuf::new();
    let mut links = 0;
    loop {
        let mut components = rest.components();
        let Some(next) = components.next() else {
            break;
        };
        let mut after = components.as_path().to_owned();
        match next {
            Component::Normal(name) => {
                interest_in(&reached, wanted)?.names.insert(name.to_owned());
                let entry = reached.join(name);
                match fs::symlink_metadata(&entry) {
                    Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(()),
                    Err(cause) => return Err(cause),
                    Ok(found) if found.is_dir() => reached = entry,
                    Ok(found) if found.is_file() => {
                        interest_in(&entry, wanted)?.is_file = true;
                        return Ok(());
                    }
                    Ok(found) if !found.is_symlink() => return Ok(()),
                    Ok(_) if links == LINKS_MAX => return Err(Errno::LOOP.into()),
                    Ok(_) => {
                        links += 1;
                        after = fs::read_link(&entry)?.join(after);
                    }
                }
            }
            Component::RootDir => reached = "/".into(),
            Component::ParentDir => _ = reached.pop(),
            Component::CurDir | Component::Prefix(_) => {}
        }
        rest = after;
    }
    interest_in(&reached, wanted)?.is_listed = true;
    Ok(())
}

/// Fails unless each change of `path` passes this kernel.
fn interest_in<'a>(
    path: &Path,
    wanted: &'a mut BTreeMap<PathBuf, Interest>,
) -> io::Result<&'a mut Interest> {
    if !wanted.contains_key(path) {
        // The type of this field differs between processors.
        let magic = i128::from(rustix::fs::statfs(path)?.f_type) & i128::from(u32::MAX);
        if !LOCAL_FILE_SYSTEMS.contains(&magic) {
            return Err(io::Error::other("its file system may not be local"));
        }
    }
    Ok(wanted.entry(path.to_owned()).or_default())
}

/// Whether `file` is on another device than its directory, or that is unknown.
fn is_mounted(file: &Path) -> bool {
    let device = |path: &Path| Some(fs::metadata(path).ok()?.dev());
    device(file).is_none_or(|own| Some(own) != file.parent().and_then(device))
}

const FILE: WatchFlags = WatchFlags::MODIFY
    .union(WatchFlags::CLOSE_WRITE)
    .union(WatchFlags::ATTRIB);

const DIRECTORY: WatchFlags = WatchFlags::CREATE
    .union(WatchFlags::DELETE)
    .union(WatchFlags::MOVE)
    .union(WatchFlags::CLOSE_WRITE)
    .union(WatchFlags::ATTRIB)
    .union(WatchFlags::EXCL_UNLINK)
    .union(WatchFlags::ONLYDIR);

/// The magic numbers of statfs(2).
const LOCAL_FILE_SYSTEMS: [i128; 14] = [
    0xef53,      // ext2 to ext4
    0x5846_5342, // XFS
    0x9123_683e, // Btrfs
    0x2fc1_2fc1, // ZFS
    0xca45_1a4e, // bcachefs
    0xf2f5_2010, // F2FS
    0x2405_1905, // UBIFS
    0x72b6,      // JFFS2
    0x4d44,      // FAT
    0x7371_7368, // SquashFS
    0xe0f5_e1e2, // EROFS
    0x794c_7630, // OverlayFS
    0x0102_1994, // tmpfs
    0x8584_58f6, // ramfs
];

/// As in Linux.
const LINKS_MAX: u32 = 40;

/// An event has at most 272 bytes.
const BUFFER_BYTES: usize = 8192;

/// The default length of the kernel's queue, and its event for an overflow.
const BATCH_MAX: usize = 16_385;

/// Collects the events of one save.
const BATCH_PAUSE: Duration = Duration::from_millis(2);

/// In a directory that is always busy, the thread wakes no more often than the poll of a followed resolver.
const STORM_INTERVAL: Duration = Duration::from_millis(400);

/// The reads before that: a deployment of some dozen files.
const READS_BURST: u32 = 256;
