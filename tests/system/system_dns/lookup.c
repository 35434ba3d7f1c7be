/* Prints the IPv4 address of a name. The test links it with musl. */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

int main(int count, char **words) {
    struct addrinfo wanted = {.ai_family = AF_INET}, *found;
    if (count != 2 || getaddrinfo(words[1], NULL, &wanted, &found) != 0) return 1;
    puts(inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
}
