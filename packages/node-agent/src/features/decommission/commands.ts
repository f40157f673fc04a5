/** Commands that take a node out for good. */
import { Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { atFirstEndpoint, changeFlags } from "../../cli/options.ts"
import { acceptUnchecked, asking } from "../../cli/runCommand.ts"

const load = () => import("./cli/decommission.ts")

const node = (name: string) =>
  Argument.String(name).pipe(
    Argument.withDescription("Id of an agent, name of an engine's member, or address of a Valkey server")
  )

const port = (name: string, purpose: string) =>
  Flag.Int(name).pipe(
    Flag.withMetavar("PORT"),
    Flag.withDescription(`The new member's port for ${purpose} (default: the old one's)`),
    Flag.optional,
    Flag.map(Option.getOrUndefined)
  )

const shared = {
  dryRun: onOff("dry-run", "Only print the check and the steps; exit code 5 if something blocks them"),
  cancel: onOff("cancel", "Stop the operation, and undo what can be undone"),
  detach: onOff("detach", "Return as soon as the operation has begun"),
  isDead: onOff("dead", "The node is unreachable, and is gone for good"),
  allowsFewer: onOff("allow-fewer", "Accept fewer than three voters or primaries, or fewer replicas than wanted"),
  acceptsLoss: onOff("accept-loss", "Accept lost NATS streams or messages: of a dead server, or in an unsafe move"),
  acceptsUnchecked: acceptUnchecked
}

/** `coterie decommission` */
export const decommissionCommand = Command.make(
  "decommission",
  {
    node: Argument.optional(node("node")),
    ...shared,
    wholeShard: onOff("shard", "Take out the whole shard of the node's Valkey server, and move its slots away")
  },
  ({ node, ...wanted }) =>
    asking(load, ({ listOperations, operate }) =>
      Option.isSome(node) ? operate(node.value, wanted) : listOperations(wanted)
    )
).pipe(
  withHelp({
    description: "Take a node out of the cluster for good; without NODE, list the operations",
    uses: changeFlags,
    examples: {
      "coterie decommission n4 --dry-run": "Show the checks and the steps",
      "coterie decommission n4": "Move its work away, and remove it"
    }
  })
)

/** `coterie replace` */
export const replaceCommand = Command.make(
  "replace",
  {
    old: node("old"),
    name: Flag.String("with").pipe(
      Flag.withMetavar("NEW"),
      Flag.withDescription("Name of the new node; needed unless you cancel"),
      Flag.optional,
      Flag.map(Option.getOrUndefined)
    ),
    host: Flag.String("host").pipe(
      Flag.withMetavar("HOST"),
      Flag.withDescription("The new node's host name or IP address (default: that of its agent)"),
      Flag.optional,
      Flag.map(Option.getOrUndefined)
    ),
    peerPort: port("peer-port", "its peers"),
    clientPort: port("client-port", "clients"),
    ...shared
  },
  ({ clientPort, host, name, old, peerPort, ...wanted }) =>
    asking(load, ({ replace }) => replace(old, { name, host, peerPort, clientPort }, wanted))
).pipe(
  withHelp({
    description: "Replace a node with a new one, in every group of the engines",
    uses: changeFlags,
    examples: {
      "coterie replace n3 --with n4 --host 10.0.0.4": "Replace a running node",
      "coterie replace n3 --with n4 --host 10.0.0.4 --dead": "Replace a node that is gone for good"
    }
  })
)

/** `coterie recommission` */
export const recommissionCommand = Command.make("recommission", { node: node("node") }, (wanted) =>
  asking(load, ({ recommission }) => recommission(wanted.node))
).pipe(
  withHelp({
    description: "Let a decommissioned node take work again; adds no member to the engine",
    uses: changeFlags,
    examples: { "coterie recommission n4": "Let n4 take work again" }
  })
)

/** `coterie recover-quorum` */
export const recoverQuorumCommand = Command.make(
  "recover-quorum",
  {
    yes: onOff("yes", "Go ahead without asking"),
    dryRun: onOff("dry-run", "Only print what would be given up")
  },
  (wanted) =>
    asking(
      () => import("./cli/recoverQuorum.ts"),
      ({ recoverQuorum }) => recoverQuorum(wanted)
    ).pipe(atFirstEndpoint)
).pipe(
  withHelp({
    description: "Make the surviving agents the only voters, after most voters are lost for good",
    uses: changeFlags,
    examples: { "coterie recover-quorum --dry-run": "Show which voters would be given up" }
  })
)
