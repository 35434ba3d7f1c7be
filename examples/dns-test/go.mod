module dnstest

go 1.27
