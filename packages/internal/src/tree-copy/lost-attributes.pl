# Finds the copies that lack an extended attribute of their original. The argument is the number of
# llistxattr. The input has "ORIGINAL\0COPY\0" for each file, and the output "NAME\0COPY\0" for each such copy.
use strict;
use warnings;

my ($llistxattr) = @ARGV;
my $BYTES_MAX    = 65_536;
my $buffer       = "\0" x $BYTES_MAX;

# Returns nothing for a file that is gone.
sub names_of {
    my ($path) = @_;
    my $length = syscall $llistxattr, $path, $buffer, $BYTES_MAX;
    return $length > 0 ? split /\0/, substr $buffer, 0, $length : ();
}

# The others belong to the machine, or to one kind of file system.
sub is_data {
    my ($name) = @_;
    return $name ne 'security.selinux' && $name =~ /^(?:user[.]|trusted[.]|security[.]|system[.]posix_acl_)/;
}

local @ARGV = ();
local $/    = "\0";
while (my $original = <>) {
    my $copy = <>;
    chomp($original, $copy);
    my @wanted = grep { is_data($_) } names_of($original);
    next if !@wanted || !lstat $copy;

    my %present = map { $_ => 1 } names_of($copy);
    my ($lost) = grep { !$present{$_} } @wanted;
    print "$lost\0$copy\0" if defined $lost;
}
