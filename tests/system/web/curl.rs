//! A client of the JSON API, which runs curl.

use crate::support::{Cluster, output_within, wait_for};
use serde_json::Value;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

/// The page of one node, and the headers of each request.
#[derive(Clone)]
pub(crate) struct Web {
    pub(crate) url: String,
    ca: PathBuf,
    headers: Vec<String>,
}

/// A response; its status is 0 if there was none.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

impl Web {
    /// Waits until the node serves its page. The caller is `admin:dev`.
    pub(crate) fn of(cluster: &Cluster, node: &str) -> Self {
        let url = wait_for("the page is open", || {
            let status = cluster.via(node).run(&["cluster", "status"]);
            let all: Value = serde_json::from_str(&status.stdout).map_err(|_| status.stderr)?;
            let own = all["nodes"]
                .as_array()
                .unwrap()
                .iter()
                .find(|one| one["name"] == node)
                .unwrap();
            Ok(own["web_url"].as_str().ok_or(own.to_string())?.to_owned())
        });
        let tokens = fs::read_to_string(cluster.dir().join("web-token")).unwrap();
        Self {
            url,
            ca: cluster.dir().join("ca/ca.pem"),
            headers: vec![format!(
                "authorization: Bearer {}",
                tokens.split_whitespace().nth(1).unwrap()
            )],
        }
    }

    /// The page of `n1` for `ROLE:test`. The first call restarts that node, which then has a token for each role.
    pub(crate) fn as_role(cluster: &Cluster, role: &str) -> Self {
        let token = |role: &str| format!("{role:x<32}");
        let path = cluster.dir().join("web-token");
        let tokens = fs::read_to_string(&path).unwrap();
        if !tokens.contains(&token(role)) {
            let more =
                ["viewer", "editor", "admin"].map(|role| format!("{role}:test {}\n", token(role)));
            fs::write(path, tokens + &more.concat()).unwrap();
            cluster.restart(["n1"]);
        }
        Self::of(cluster, "n1")
            .without_token()
            .with(&format!("authorization: Bearer {}", token(role)))
    }

    /// A browser that has opened a link of `router-hosts web`.
    pub(crate) fn by_link(link: &Value, ca: PathBuf) -> Self {
        let (url, code) = link["url"]
            .as_str()
            .unwrap()
            .split_once("/#login=")
            .unwrap();
        let (url, headers) = (url.to_owned(), Vec::new());
        let web = Self { url, ca, headers };
        let answer = web.post("/login", &serde_json::json!({ "link": code }));
        let (cookie, _) = answer.header("set-cookie").split_once(';').unwrap();
        web.with(&format!("cookie: {cookie}"))
    }

    /// `HOST:PORT`.
    pub(crate) fn address(&self) -> &str {
        self.url.trim_start_matches("https://")
    }

    pub(crate) fn without_token(mut self) -> Self {
        self.headers.clear();
        self
    }

    pub(crate) fn without_tls(&self) -> Self {
        let url = format!("http://{}", self.address());
        Self {
            url,
            ..self.clone()
        }
    }

    /// The same client with a further header.
    pub(crate) fn with(&self, header: &str) -> Self {
        let mut web = self.clone();
        web.headers.push(header.to_owned());
        web
    }

    pub(crate) fn get(&self, path: &str) -> Answer {
        self.call("GET", path, &[])
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> Answer {
        self.send("POST", path, body)
    }

    pub(crate) fn send(&self, method: &str, path: &str, body: &Value) -> Answer {
        self.call(method, path, &["--json", &body.to_string()])
    }

    /// Calls a route of the API, with further arguments of curl.
    pub(crate) fn call(&self, method: &str, path: &str, args: &[&str]) -> Answer {
        self.fetch(
            &format!("/api/v1{path}"),
            &[&["--request", method], args].concat(),
        )
    }

    pub(crate) fn fetch(&self, path: &str, args: &[&str]) -> Answer {
        let output = output_within(
            self.command(path).arg("--include").args(args),
            Duration::from_secs(90),
        );
        let text = String::from_utf8(output.stdout).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_default();
        Answer {
            status: head
                .split(' ')
                .nth(1)
                .map_or(0, |status| status.parse().unwrap()),
            head: head.to_owned(),
            body: body.to_owned() + &String::from_utf8_lossy(&output.stderr),
        }
    }

    pub(crate) fn command(&self, path: &str) -> Command {
        let mut curl = Command::new(test_support::needs::path_of("curl"));
        curl.args([
            "--disable",
            "--silent",
            "--show-error",
            "--noproxy",
            "*",
            "--header",
            "expect:",
            "--cacert",
        ]);
        curl.arg(&self.ca).arg(format!("{}{path}", self.url));
        curl.args(self.headers.iter().flat_map(|header| ["--header", header]));
        curl
    }
}

impl Answer {
    /// The value of a header; empty if it is missing.
    pub(crate) fn header(&self, name: &str) -> &str {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(": "));
        headers
            .find(|(found, _)| *found == name)
            .map_or("", |(_, value)| value)
    }

    /// The body of a response, which must have this status.
    #[track_caller]
    pub(crate) fn json(&self, status: u16) -> Value {
        assert_eq!(
            (self.status, self.header("content-type")),
            (status, "application/json"),
            "{}",
            self.body
        );
        serde_json::from_str(&self.body).unwrap()
    }

    /// The error of a response, which must have this status and reason.
    #[track_caller]
    pub(crate) fn refused(&self, status: u16, reason: &str) -> Value {
        let error = self.json(status)["error"].take();
        assert_eq!(error["reason"], reason, "{error}");
        error
    }
}
