# Has the kernel fetch the attributes of files again, whatever it has cached. The arguments are the number of
# statx, and the paths. Errors are left to the scan that follows.
use strict;
use warnings;

my ($statx, @paths) = @ARGV;
my $AT_FDCWD            = -100;
my $AT_SYMLINK_NOFOLLOW = 0x100;
my $AT_STATX_FORCE_SYNC = 0x2000;
my $STATX_BASIC_STATS   = 0x7ff;

my $result = "\0" x 256;
for my $path (@paths) {
    syscall $statx, $AT_FDCWD, $path, $AT_SYMLINK_NOFOLLOW | $AT_STATX_FORCE_SYNC, $STATX_BASIC_STATS, $result;
}
