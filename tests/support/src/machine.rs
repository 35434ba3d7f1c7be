//! A simulated machine with power cuts: an ext4 file system in an image file, mounted in the test's
//! own namespace.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use rustix::ioctl::{Opcode, Setter, ioctl, opcode};

/// `EXT4_IOC_SHUTDOWN` of the kernel's `fs/ext4/ext4.h`.
const SHUTDOWN: Opcode = opcode::read::<u32>(b'X', 125);
/// `EXT4_GOING_FLAGS_NOLOGFLUSH`: the journal is not flushed first.
const NO_LOG_FLUSH: u32 = 2;

/// The size that the largest test needs, in bytes; the file is sparse.
const IMAGE_BYTES: u64 = 768 << 20;

/// A machine; dropping it unmounts its file system.
pub struct Machine {
    image: PathBuf,
    dir: PathBuf,
}

impl Machine {
    /// Creates a machine with this name.
    pub fn new(dir: &Path, name: &str) -> Self {
        let machine = Self {
            image: dir.join(format!("{name}.image")),
            dir: dir.join(name),
        };
        fs::create_dir(&machine.dir).unwrap();
        let image = File::create(&machine.image).unwrap();
        image.set_len(IMAGE_BYTES).unwrap();
        run(Command::new("mkfs.ext4")
            .args(["-q", "-F"])
            .arg(&machine.image));
        machine.mount();
        machine
    }

    /// The path of a file or directory on the machine.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Makes all data on the machine durable.
    pub fn sync(&self) {
        run(Command::new("sync").arg("--file-system").arg(&self.dir));
    }

    /// Cuts the power: unflushed data is lost, and every later call fails.
    #[expect(
        unsafe_code,
        reason = "rustix has no function for this request of ext4"
    )]
    pub fn cut(&self) {
        let dir = File::open(&self.dir).unwrap();
        // SAFETY: the request reads one u32, and `Setter` passes one.
        let request = unsafe { Setter::<SHUTDOWN, u32>::new(NO_LOG_FLUSH) };
        // SAFETY: the request touches no memory of this process.
        unsafe { ioctl(&dir, request) }.unwrap();
    }

    /// Restores the power. No file may be open on the machine.
    pub fn restart(&self) {
        let until = 100;
        for attempt in 0..=until {
            if self.unmount(&[]) {
                break;
            }
            assert!(attempt < until, "the file system is still in use");
            thread::sleep(Duration::from_millis(20));
        }
        self.mount();
    }

    fn mount(&self) {
        run(Command::new("mount")
            .args(["-o", "loop"])
            .arg(&self.image)
            .arg(&self.dir));
    }

    fn unmount(&self, options: &[&str]) -> bool {
        let mut command = Command::new("umount");
        command.args(options).arg(&self.dir).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        // Open files keep the loop device until they are closed.
        self.unmount(&["--lazy"]);
    }
}

/// Allocates all free blocks of a file system to a new file; most are not written.
pub fn fill_disk(path: &Path) {
    fs::write(path, "").unwrap();
    for size in (12..30).rev().map(|bits| 1_u64 << bits) {
        loop {
            let from = fs::metadata(path).unwrap().len();
            let mut take = Command::new("fallocate");
            take.args(["--offset", &from.to_string(), "--length", &size.to_string()]);
            let taken = take.arg(path).stderr(Stdio::null()).status().unwrap();
            if !taken.success() {
                // A failed call may have allocated some blocks.
                break;
            }
        }
    }
}

fn run(command: &mut Command) {
    let status = command.status().unwrap();
    assert!(status.success(), "{command:?}: {status}");
}
