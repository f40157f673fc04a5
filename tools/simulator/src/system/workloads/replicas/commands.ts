/** The command lines with which a platform founds its groups. */
import type { GroupTraits, Replica } from "./Cluster.ts"

/** Settings that every replica of a group must keep. */
export const groupFlags: Readonly<Record<GroupTraits["joinsAs"], ReadonlyArray<string>>> = {
  learner: ["--quota-backend-bytes=8589934592", "--auto-compaction-retention=1h", "--snapshot-count=5000"],
  voter: ["-fk", "-auto-backup=/etc/backup.json", "-raft-snap=4096"]
}

/** The command of one of a group's first replicas. */
export const foundingCommand = (
  { flags, joinsAs }: Pick<GroupTraits, "flags" | "joinsAs">,
  { name, peerAddress, url }: Replica,
  founders: ReadonlyArray<Replica>
): ReadonlyArray<string> =>
  joinsAs === "learner"
    ? [
        "etcd",
        `--name=${name}`,
        `--listen-peer-urls=http://${peerAddress}`,
        `--listen-client-urls=${url}`,
        `--initial-advertise-peer-urls=http://${peerAddress}`,
        `--advertise-client-urls=${url}`,
        `--initial-cluster=${founders.map((one) => `${one.name}=http://${one.peerAddress}`).join(",")}`,
        ...flags
      ]
    : [
        "rqlited",
        `-node-id=${name}`,
        `-http-addr=${new URL(url).host}`,
        `-raft-addr=${peerAddress}`,
        `-join=${founders.map((one) => one.peerAddress).join(",")}`,
        ...flags,
        "data"
      ]
