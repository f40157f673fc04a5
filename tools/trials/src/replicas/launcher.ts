/**
 * The script that the hosts find under the engine's name. It brings troubles into a replica's start, so the example can
 * run unchanged.
 */

/**
 * The next replica of a group that starts takes the file `GROUP.TROUBLE` from the nodes' working directory into its
 * own.
 */
export type Trouble = "slow" | "small"

/** A write of this size fits into rqlite's log, which is compressed, but not into a database on a small disk. */
export const largeWriteBytes = 8_000_000

/** In blocks of 512 bytes. */
const smallFileBlocks = 12_000

const slowSeconds = 30

const dropGuard = `case "$*" in *-join=*) ;; *)
  for flag; do shift; [ "$flag" = -raft-non-voter ] || set -- "$@" "$flag"; done ;;
esac`

/** A learner of rqlite is not slow, because it has no data to open. It is slow when it starts again as a voter. */
export const launcherOf = (program: string, isCareless: boolean): string => `#!/bin/sh
home=\${PWD##*/}
for trouble in slow small; do
  [ ! -e "../../\${home%@*}.$trouble" ] || mv "../../\${home%@*}.$trouble" $trouble
done
[ ! -e small ] || ulimit -f ${smallFileBlocks}
case "$*" in *-raft-non-voter*) ;; *) [ ! -e slow ] || sleep ${slowSeconds} ;; esac
${isCareless ? dropGuard : ""}
exec '${program}' "$@"
`
