/* Drops the unwind tables of the Rust code from the program for routers, which aborts at a panic. The standard library
   asks for them, and link-time optimisation then makes them for every function. Those of the C libraries stay: without its
   own, the unwinder aborts. */
SECTIONS { /DISCARD/ : { *.rcgu.o(.eh_frame) } } INSERT AFTER .text;
