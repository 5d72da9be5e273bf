# Creates the user $1 and the group $2. One that is given by its ID needs no account.
group=-N
case $2 in *[!0-9]*) getent group "$2" >/dev/null || groupadd -r "$2"; group=-g$2 ;; esac
case $1 in *[!0-9]*) getent passwd "$1" >/dev/null || useradd -r -M "$group" -s "$(command -v nologin || echo /bin/false)" "$1" ;; esac
