# Prints extended attributes of a file, each followed by a zero byte. A missing one is empty. The arguments
# are the number of getxattr, the path, and the names.
use strict;
use warnings;

my ($getxattr, $path, @names) = @ARGV;
my $BYTES_MAX = 65_536;

for my $name (@names) {
    my $value  = "\0" x $BYTES_MAX;
    my $length = syscall $getxattr, $path, $name, $value, $BYTES_MAX;
    print $length > 0 ? substr($value, 0, $length) : q(), "\0";
}
