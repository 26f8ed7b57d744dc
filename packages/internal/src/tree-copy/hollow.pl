# Frees the content of files, and keeps their inodes, sizes and attributes. Node cannot set a time to the
# nanosecond. The arguments are the numbers of two system calls. The input has "SECONDS NANOSECONDS PATH\0"
# for each file, with its time of modification.
use strict;
use warnings;

my ($utimensat, $getxattr) = @ARGV;
my $AT_FDCWD   = -100;
my $capability = 'security.capability';

local @ARGV = ();
local $/    = "\0";
while (my $entry = <>) {
    chomp $entry;
    my ($seconds, $nanoseconds, $path) = split / /, $entry, 3;

    # Truncation would drop the capabilities. Few files have any, so those stay whole.
    next if syscall($getxattr, $path, $capability, 0, 0) > 0;

    my ($mode, $size) = (lstat $path)[2, 7];
    truncate $path, 0     or die "cannot truncate $path: $!\n";
    truncate $path, $size or die "cannot extend $path: $!\n";

    # In a user namespace, truncation also clears the set-ID bits.
    chmod $mode, $path or die "cannot set the mode of $path: $!\n";
    my $times = pack 'l!4', ($seconds, $nanoseconds) x 2;
    syscall($utimensat, $AT_FDCWD, $path, $times, 0) == 0 or die "cannot set the times of $path: $!\n";
}
