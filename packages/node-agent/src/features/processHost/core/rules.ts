/** What the built-in host reports about its own node. */
import { fewOf, rule } from "@coterie/election/rules"

/** Two machines have this node's id. `clone` is the address of the one that has yielded. */
export interface Clone {
  readonly node: string
  readonly original: string
  readonly clone: string
}

export const describeClone = ({ clone, node, original }: Clone): string =>
  `two machines have the id ${node}: the one at ${clone} is taken for a clone of the one at ${original}, and runs no replica`

export interface Uncompacted {
  readonly group: string
  readonly why: string
}

export interface HostFacts {
  readonly node: string
  /** Why the record in a replica's directory cannot be read. */
  readonly unreadable: ReadonlyArray<{ readonly _tag: string; readonly message: string }>
  readonly clones: ReadonlyArray<Clone>
  /** Why a profile with `confine: true` cannot run here. */
  readonly cannotConfine?: string | undefined
  /** The replicas that have a tenant's CA, and whose clients can read other groups' files. */
  readonly unconfined?: ReadonlyArray<{ readonly group: string; readonly profile: string }>
  readonly uncompacted?: ReadonlyArray<Uncompacted>
}

const unreadableRecord = rule({
  code: "replicas.unreadableRecord",
  level: "problem",
  detect: ({ node, unreadable }: HostFacts) => (unreadable.length === 0 ? [] : [{ members: [node], unreadable }]),
  summary: ({ unreadable }) =>
    `the host ignores a replica's directory: ${unreadable.map(({ message }) => message).join("; ")}`,
  remedy: ({ unreadable }) =>
    unreadable.some(({ _tag }) => _tag !== "DataDamaged")
      ? "make the file readable, with chown -R if it belongs to another user; then restart the agent"
      : "restore the file, or end the replica's process and move its directory away; then restart the agent",
  page: {
    meaning: "The built-in host neither starts, stops nor deletes this replica.",
    seen: "When the agent started, `replica.json` in the replica's directory was missing, damaged or not readable.",
    remedy:
      "Correct the owner of a file that cannot be read. Restore a damaged file, or end the replica's process and move its directory away. Then restart the agent."
  }
})

const clonedMachine = rule({
  code: "replicas.clonedMachine",
  level: "problem",
  detect: ({ clones }: HostFacts) => clones.map((one) => ({ members: [one.node], ...one })),
  summary: describeClone,
  remedy:
    "switch the clone off; to keep it instead, switch the other machine off, delete clone.json in the clone's state directory, and restart its agent",
  page: {
    meaning:
      "A copy of a machine is running with the original's `node.id`. Its host starts no replica and deletes nothing, because two processes for one voter make writes fail.",
    seen: "Two agents with one id responded at the same time. The younger one has yielded, and has stored that in `clone.json`.",
    remedy:
      "Switch the clone off, or empty its state and data directories and add it as a new machine. To keep the clone instead, switch the other machine off, delete `clone.json` in the clone's state directory, and restart its agent. The clone lacks the writes since it was copied, so then run `coterie group discard` for each of its replicas."
  }
})

const cannotConfine = rule({
  code: "replicas.cannotConfine",
  level: "problem",
  detect: ({ cannotConfine: why, node }: HostFacts) => (why === undefined ? [] : [{ members: [node], why }]),
  summary: ({ members, why }) => `${members[0]} starts no confined replica: ${why}`,
  page: {
    meaning: "The node gets no replica of a profile with `confine: true`, and cannot restart those that it has.",
    seen: "The program `bwrap` is missing, or fails to create its namespaces.",
    remedy:
      "Install bubblewrap. Use the unit that `coterie init --platform rqlite` writes. Some distributions, such as Ubuntu 24.04, also need an AppArmor profile that lets `bwrap` create user namespaces."
  }
})

const tenantUnconfined = rule({
  code: "replicas.tenantUnconfined",
  level: "problem",
  atStop: "tolerated",
  detect: ({ node, unconfined = [] }: HostFacts) =>
    Array.from(
      Map.groupBy(unconfined, ({ profile }) => profile),
      ([profile, all]) => ({ members: [node], profile, groups: [...new Set(all.map(({ group }) => group))].toSorted() })
    ),
  summary: ({ groups, members }) =>
    `on ${members[0]}, the clients of ${fewOf(groups)} can read the other groups' files`,
  remedy: ({ profile }) => `set replicas.profiles.${profile}.confine: true, and run coterie reload and coterie restart`,
  page: {
    meaning: "A client of rqlite can name files in its SQL, so this tenant can read the others' databases.",
    seen: "A group has a `--client-ca`, and its profile on this node lacks `confine: true`.",
    remedy:
      "Install bubblewrap, and allow it in the agent's unit. Set `confine: true` in the profile on every machine, reload each agent, and run `coterie restart`."
  }
})

const notCompacted = rule({
  code: "replicas.notCompacted",
  level: "problem",
  atStop: "tolerated",
  detect: ({ node, uncompacted = [] }: HostFacts) =>
    uncompacted.map(({ group, why }) => ({ members: [node], subject: group, why })),
  summary: ({ members, subject, why }) => `${members[0]} cannot compact group ${subject}: ${why}`,
  page: {
    meaning:
      "A replica's log or history has outgrown its room, and the host cannot compact it. rqlite's log may then fill the disk, and etcd refuses writes at its quota.",
    seen: "The host's requests for a snapshot or a compaction have failed for 15 s.",
    remedy:
      "On rqlite, give the agents' user the permission `snapshot`, and run `coterie restart`. On etcd, that user needs the role `root`, and the disk of each replica needs room for the log."
  }
})

export const hostRules = [unreadableRecord, clonedMachine, cannotConfine, tenantUnconfined, notCompacted]
