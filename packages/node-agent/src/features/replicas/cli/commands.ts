/** These commands show where replicas are and which are moving. They also create, change and delete groups. */
import { Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../../cli/help/withHelp.ts"
import { onOff } from "../../../cli/onOff.ts"
import { changeFlags, readFlags } from "../../../cli/options.ts"
import { asking } from "../../../cli/runCommand.ts"
import type { Feature } from "../../../Feature.ts"

const queries = () => import("./queries.ts")

const givingUp = () => import("./giveUp.ts")

const managing = () => import("./groups.ts")

const backingUp = () => import("./backups.ts")

const group = Argument.String("group").pipe(Argument.withDescription("The name of a group"))

/** `coterie replicas` */
export const replicasCommand = Command.make("replicas", {}, () =>
  asking(queries, ({ showReplicas }) => showReplicas)
).pipe(
  withHelp({
    description: "Show the nodes, the groups that need attention, and each move with its step",
    uses: readFlags,
    examples: { "coterie replicas --json": "List every replica of every group" }
  })
)

const rebalanceCommand = Command.make("rebalance", {}, () => asking(queries, ({ showMoves }) => showMoves)).pipe(
  withHelp({
    description: "Show which replicas are moving, and which should move",
    uses: readFlags,
    examples: { "coterie rebalance": "Show the plan" }
  })
)

/** `coterie rebalance`, unless a feature that balances slots or shards has it. */
export const rebalanceCommands = (features: ReadonlyArray<Feature>) =>
  features.some(({ commands = [] }) => commands.some(({ name }) => name === "rebalance")) ? [] : [rebalanceCommand]

/** `coterie why replicas` */
export const whyReplicasCommand = Command.make("replicas", { group }, ({ group }) =>
  asking(queries, ({ whyReplicas }) => whyReplicas(group))
).pipe(
  withHelp({
    description: "Explain where a group's replicas are, and what moves them or holds them back",
    uses: readFlags,
    examples: { "coterie why replicas t2": "Explain the group t2" }
  })
)

const optional = <A>(flag: Flag.Flag<A>, metavar: string, description: string) =>
  flag.pipe(
    Flag.withMetavar(metavar),
    Flag.withDescription(description),
    Flag.optional,
    Flag.map(Option.getOrUndefined)
  )
const text = (name: string, metavar: string, description: string) => optional(Flag.String(name), metavar, description)

const consent = {
  yes: onOff("yes", "Go ahead without asking"),
  dryRun: onOff("dry-run", "Only print what would be given up")
}

const recoverCommand = Command.make(
  "recover",
  {
    group,
    node: text(
      "from",
      "NODE",
      "The node whose replica is the group from now on. Without it, the command only names the most recent one. With a custom host, recover the replica yourself first"
    ),
    again: onOff("again", "Use the source of an earlier recovery again, and give up all writes since then"),
    ...consent
  },
  (wanted) => asking(givingUp, ({ recover }) => recover(wanted))
).pipe(
  withHelp({
    description: "Make one node's replica the group, and stop the others without deleting their data",
    uses: changeFlags,
    examples: {
      "coterie group recover t2": "Name the survivor with the most recent log",
      "coterie group recover t2 --from n1": "Continue t2 from its replica on n1"
    }
  })
)

const node = Argument.String("node").pipe(Argument.withDescription("The id of a node, or the name of a replica"))

const clearMarkCommand = Command.make("clear-mark", { group, node }, (wanted) =>
  asking(managing, ({ clearMark }) => clearMark(wanted))
).pipe(
  withHelp({
    description:
      "Declare that a replica has the right data, although it is marked as damaged or differs from the others",
    uses: changeFlags,
    examples: { "coterie group clear-mark acme n3": "Let the replica of acme on n3 serve again" }
  })
)

const discardCommand = Command.make(
  "discard",
  {
    group,
    node: node.pipe(Argument.optional, Argument.map(Option.getOrUndefined)),
    old: onOff("old", "Instead of one replica, give up all that a restore or recovery has left behind"),
    ...consent
  },
  (wanted) => asking(givingUp, ({ discard }) => discard(wanted))
).pipe(
  withHelp({
    description: "Give one node's replica up; a voter is rebuilt before its data is deleted",
    uses: changeFlags,
    examples: {
      "coterie group discard t2 n3": "Rebuild the damaged replica of t2 on n3",
      "coterie group discard t2 --old": "Give up the data from before a restore"
    }
  })
)

const port = (description: string) => optional(Flag.Int("port"), "PORT", description)
const detach = onOff("detach", "Return as soon as the change is recorded")

const tenantFlags = (orNone: string) => ({
  clientCa: text("client-ca", "FILE", `The tenant's CA, whose certificates open only this group${orNone}`),
  maxSize: text("max-size", "SIZE", `The limit of its database, such as 500MiB${orNone}`)
})

const backupLogin = {
  username: text("username", "NAME", "A user with the role root in the backup (default: root)"),
  passwordFile: text(
    "password-file",
    "FILE",
    "File with that user's password, if the backup does not let the agents in"
  )
}

const createCommand = Command.make(
  "create",
  {
    group,
    replicas: Flag.Int("replicas").pipe(
      Flag.withMetavar("N"),
      Flag.withDescription("How many replicas, 3 to 15 (default 3)"),
      Flag.withDefault(3)
    ),
    profile: Flag.String("profile").pipe(
      Flag.withMetavar("NAME"),
      Flag.withDescription("The key of replicas.profiles with its program and flags (default: default)"),
      Flag.withDefault("default")
    ),
    from: text("from", "BACKUP", "Begin with the data of this file: a snapshot, a database or an SQL dump"),
    ...backupLogin,
    port: port("The group's port on every machine (default: a free one of replicas.host.ports)"),
    ...tenantFlags(""),
    detach
  },
  (wanted) => asking(managing, ({ create }) => create(wanted))
).pipe(
  withHelp({
    description: "Create a group, wait until it has all of its voters, and print its address",
    uses: changeFlags,
    examples: {
      "coterie group create acme": "Create an empty group",
      "coterie group create acme --from acme.db": "Restore a backup"
    }
  })
)

const restoreCommand = Command.make(
  "restore",
  {
    group,
    backup: Argument.String("backup").pipe(
      Argument.withDescription("A name that coterie group backups lists"),
      Argument.optional,
      Argument.map(Option.getOrUndefined)
    ),
    from: text("from", "FILE", "Take this file instead: a snapshot, a database or an SQL dump"),
    ...backupLogin,
    again: onOff("again", "Use the backup of the latest restore again, and give up all writes since then"),
    votersGone: onOff("voters-gone", "Declare that the old voters that the agents cannot stop are switched off"),
    ...consent
  },
  (wanted) => asking(givingUp, ({ restore }) => restore(wanted))
).pipe(
  withHelp({
    description: "Replace a group's data with a backup, and keep its address",
    uses: changeFlags,
    examples: { "coterie group restore acme --from acme.db": "Say what is given up, and ask" }
  })
)

const setCommand = Command.make(
  "set",
  {
    group,
    replicas: optional(Flag.Int("replicas"), "N", "How many replicas, 3 to 15"),
    port: port("The group's new port. The old one closes at once, with its connections"),
    ...tenantFlags("; none removes it"),
    detach
  },
  (wanted) => asking(managing, ({ set }) => set(wanted))
).pipe(
  withHelp({
    description: "Change a group's number of replicas, port, CA or limit, and wait until that is done",
    uses: changeFlags,
    examples: { "coterie group set acme --replicas 5": "Let acme survive the loss of two nodes" }
  })
)

const showCommand = Command.make("show", { group }, ({ group }) => asking(managing, ({ show }) => show(group))).pipe(
  withHelp({
    description: "Show a group's settings and findings, and each voter's health and usage",
    uses: readFlags,
    examples: { "coterie group show acme": "Show acme" }
  })
)

const endpointsCommand = Command.make("endpoints", { group }, ({ group }) =>
  asking(managing, ({ endpoints }) => endpoints(group))
).pipe(
  withHelp({
    description: "Print where a group's voters are now, the leader first",
    uses: readFlags,
    examples: { "coterie group endpoints acme": "Print the value for etcdctl --endpoints" }
  })
)

const addressCommand = Command.make("address", { group }, ({ group }) =>
  asking(managing, ({ address }) => address(group))
).pipe(
  withHelp({
    description: "Print the URLs for a group's clients, which stay when its replicas move",
    uses: readFlags,
    examples: { "coterie group address acme": "Print the value for kube-apiserver --etcd-servers" }
  })
)

const listCommand = Command.make("list", {}, () => asking(managing, ({ list }) => list)).pipe(
  withHelp({
    description: "List the groups, each with its port and its state",
    uses: readFlags,
    examples: { "coterie group list": "List all groups" }
  })
)

const backupCommand = Command.make("backup", { group }, ({ group }) =>
  asking(backingUp, ({ backUp }) => backUp(group))
).pipe(
  withHelp({
    description: "Back up a group now, on the node of one of its voters",
    uses: changeFlags,
    examples: { "coterie group backup acme": "Take a backup before a migration" }
  })
)

const backupsCommand = Command.make("backups", { group }, ({ group }) =>
  asking(backingUp, ({ listBackups }) => listBackups(group))
).pipe(
  withHelp({
    description: "List a group's backups with their nodes, newest first",
    uses: readFlags,
    examples: { "coterie group backups acme": "List the backups of acme" }
  })
)

const deleteCommand = Command.make(
  "delete",
  {
    group,
    purge: onOff(
      "purge",
      "Free its disk space at once, instead of after replicas.host.keepRemoved. It also works for a group that is deleted already"
    ),
    ...consent
  },
  (wanted) => asking(givingUp, ({ remove }) => remove(wanted))
).pipe(
  withHelp({
    description: "Delete a group with all of its data",
    uses: changeFlags,
    examples: { "coterie group delete acme": "Say what is given up, and ask" }
  })
)

/** `coterie group` */
export const groupCommand = Command.make("group").pipe(
  withHelp({
    description: "Create, find, resize, back up, recover and delete replicated groups",
    uses: [],
    examples: {}
  }),
  Command.withSubcommands([
    createCommand,
    listCommand,
    showCommand,
    addressCommand,
    endpointsCommand,
    setCommand,
    backupCommand,
    backupsCommand,
    deleteCommand,
    recoverCommand,
    restoreCommand,
    discardCommand,
    clearMarkCommand
  ])
)
