#!/bin/sh
# Adds the option -z, which the nc of the real busybox image has. Debian's lacks it.
[ "$1" = -z ] || exec /bin/nc "$@"
shift
exec /bin/nc "$@" -e true
