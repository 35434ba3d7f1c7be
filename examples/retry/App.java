// An application for dns-test.sh: looks db.lan up until that succeeds. With --no-retry, it gives up at once.

void main(String[] args) throws InterruptedException {
    IO.println(resolve("db.lan", !List.of(args).contains("--no-retry")));
}

/// Java caches a failed lookup for 10 s, so the retries must last longer than that.
String resolve(String name, boolean retries) throws InterruptedException {
    while (true) {
        try {
            return InetAddress.getByName(name).getHostAddress();
        } catch (UnknownHostException error) {
            System.err.println("cannot resolve " + name + ": " + error);
            if (!retries) {
                System.exit(1);
            }
            Thread.sleep(200);
        }
    }
}
