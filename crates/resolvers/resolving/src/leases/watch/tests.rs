use super::*;
use publish::memory::MemoryFiles;
use tokio::time::advance;

const PATH: &str = "/leases";
const PHONE: &str = "0 02:00:00:00:00:01 10.0.0.1 phone *\n";
const TABLET: &str = "0 02:00:00:00:00:02 10.0.0.2 tablet *\n";

struct Lab {
    files: MemoryFiles,
    file: WatchedFile,
}

impl Lab {
    fn with(text: &str) -> Self {
        let lab = Self {
            files: MemoryFiles::new(),
            file: WatchedFile::new(Path::new(PATH), false),
        };
        lab.put("", text);
        lab
    }

    fn put(&self, suffix: &str, text: &str) {
        let path = format!("{PATH}{suffix}");
        self.files.put(Path::new(&path), text.as_bytes());
    }

    /// Polls, and waits as the node does.
    async fn look(&mut self) -> Look {
        let look = self.file.look(&self.files);
        advance(look.pause).await;
        look
    }

    /// The number of leases in the next read, if it counts.
    async fn counted(&mut self) -> Option<usize> {
        Some(self.look().await.news?.1?.leases.len())
    }

    async fn next_two(&mut self) -> [Option<usize>; 2] {
        [self.counted().await, self.counted().await]
    }
}

#[tokio::test(start_paused = true)]
async fn a_lease_is_gone_only_when_the_file_has_lacked_it_for_200_ms() {
    let both = format!("{PHONE}{TABLET}");
    let mut lab = Lab::with(&both);
    assert_eq!(lab.next_two().await, [None, Some(2)]);
    for length in 0..both.len() {
        lab.put("", &both[..length]);
        assert_eq!(lab.counted().await, None, "{length}");
    }
    lab.put("", TABLET);
    assert_eq!(lab.next_two().await, [None, Some(1)]);
    lab.files.remove(Path::new(PATH));
    assert_eq!(lab.next_two().await, [None, Some(0)]);
}

#[tokio::test(start_paused = true)]
async fn new_leases_count_although_the_file_never_rests() {
    let (mut lab, mut text, mut counts) = (Lab::with(""), String::new(), Vec::<usize>::new());
    for last in 1..=7 {
        text.insert_str(
            0,
            &format!("0 02:00:00:00:00:0{last} 10.0.0.{last} d{last} *\n"),
        );
        lab.put("", &text);
        counts.extend(lab.counted().await);
    }
    assert_eq!(counts, [6, 7]);
}

#[tokio::test(start_paused = true)]
async fn an_unchanged_file_is_not_read_and_an_absent_one_seldom_tried() {
    let mut lab = Lab::with(PHONE);
    lab.next_two().await;
    let reads = lab.files.reads();
    for _ in 0..3 {
        let Look { news, pause } = lab.look().await;
        assert_eq!((news, pause, lab.files.reads()), (None, INTERVAL, reads));
    }
    lab.file = WatchedFile::new(Path::new("/absent"), false);
    assert_eq!(lab.next_two().await, [None, Some(0)]);
    assert_eq!(lab.look().await.pause, ABSENT_INTERVAL);
}

#[tokio::test(start_paused = true)]
async fn a_file_that_stays_invalid_is_a_problem_and_changes_no_lease() {
    let large = PHONE.repeat(FILE_BYTES_MAX / PHONE.len() + 1);
    for text in [PHONE.trim_end(), "<html>\n", &large] {
        let mut lab = Lab::with(text);
        assert_eq!(lab.look().await.news, None);
        let news = lab.look().await.news;
        let is_named = matches!(&news, Some((Found::Problem(why), None)) if why.contains(PATH));
        assert!(is_named, "{news:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_files_that_kea_has_rotated_are_read_too() {
    let header = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context\n";
    let part =
        |n| format!("{header}10.0.0.{n},02:00:00:00:00:0{n},,3600,4000000000,1,0,0,d{n},0,\n");
    let mut lab = Lab::with(header);
    lab.put(".1", &part(1));
    lab.put(".2", &part(2));
    assert_eq!(lab.counted().await, None);
    assert_eq!(lab.next_two().await, [None, Some(2)]);
    // The cleanup of Kea leaves the newest file as it is.
    lab.files.remove(Path::new("/leases.1"));
    assert_eq!(lab.next_two().await, [None, Some(1)]);
}

#[test]
fn a_file_in_the_directory_of_pi_hole_is_of_pi_hole() {
    let (files, path) = (MemoryFiles::new(), Path::new("/etc/pihole/dhcp.leases"));
    files.put(path, PHONE.as_bytes());
    let (_, content) = WatchedFile::new(path, false).read(&files).unwrap().unwrap();
    assert_eq!(content.source, Some(Source::PiHole));
}
