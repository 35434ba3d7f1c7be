module retry

go 1.27
