// A sound program for `router-hosts dev --test`: sends an HTTP request to db.lan:18000 three times a second.
// Java caches an address for 30 s and a failed lookup for 10 s, so its test takes minutes.

void main() throws InterruptedException {
    while (true) {
        try {
            sendRequest(InetAddress.getAllByName("db.lan"));
        } catch (UnknownHostException error) {
            System.err.println("cannot resolve " + error.getMessage());
        }
        Thread.sleep(300);
    }
}

/// Uses the first address that answers. `HttpClient` and `new Socket(name, port)` would try only one.
void sendRequest(InetAddress[] addresses) {
    for (var address : addresses) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, 18000), 5000);
            socket.setSoTimeout(5000);
            socket.getOutputStream().write("HEAD / HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            if (socket.getInputStream().readAllBytes().length > 0) {
                return;
            }
        } catch (IOException error) {
            System.err.println("cannot use " + address + ": " + error);
        }
    }
}
