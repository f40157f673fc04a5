/** The program `coterie`, with the features that an engine of groups needs, and with an engine in memory. */
import { ConsensusError, ConsensusGroups, Unavailable } from "@coterie/election"
import { AgentElection, defineFeature, makeAgent } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { groups } from "@coterie/node-agent/features/groups"
import { lease } from "@coterie/node-agent/features/lease"
import { locality } from "@coterie/node-agent/features/locality"
import { members } from "@coterie/node-agent/features/members"
import { okToStop } from "@coterie/node-agent/features/okToStop"
import { Effect, Layer, type Result } from "effect"

export { liveFibers } from "./liveFibers.ts"

type Engine = ConsensusGroups["Service"]

/** What an agent finds on its machine. */
export interface Surroundings {
  readonly engine: Pick<Engine, "capabilities" | "engine">
  /** Runs an operation at the engine's node beside this agent. After a rejection, it may have run or may still run. */
  readonly request: <A>(
    operation: (engine: Engine) => Effect.Effect<A, ConsensusError>
  ) => Promise<Result.Result<A, ConsensusError>>
  /** Takes a function that returns the fencing token while this agent leads. */
  readonly onElection: (token: () => number | undefined) => void
}

/** Runs the command line of the process. Only the daemon needs surroundings. */
export const main = (surroundings?: Surroundings): void => {
  const given = surroundings && {
    consensusGroups: Layer.succeed(ConsensusGroups, remoteEngine(surroundings))
  }
  const withEngine = {
    ...groups,
    layer: (config, parts) => groups.layer?.(config, { ...parts, ...given })
  } as typeof groups
  const watch = defineFeature({
    name: "watch",
    layer: () =>
      Layer.effectDiscard(
        AgentElection.useSync(({ election }) =>
          surroundings?.onElection(() =>
            election !== undefined && Effect.runSync(election.isLeader)
              ? Effect.runSync(election.leadership).term
              : undefined
          )
        )
      )
  })
  makeAgent([members, drain, withEngine, okToStop, locality, lease, watch]).main()
}

const remoteEngine = ({ engine, request }: Surroundings): Engine => {
  const call = <A>(
    operation: ConsensusError["operation"],
    group: string,
    run: (engine: Engine) => Effect.Effect<A, ConsensusError>
  ) =>
    Effect.tryPromise({
      try: () => request(run),
      catch: (cause) => new ConsensusError({ group, operation, reason: new Unavailable({ detail: String(cause) }) })
    }).pipe(Effect.flatMap(Effect.fromResult))
  return {
    engine: engine.engine,
    capabilities: engine.capabilities,
    list: call("list", "", ({ list }) => list),
    status: (group) => call("status", group, (node) => node.status(group)),
    reachability: (group) => call("reachability", group, (node) => node.reachability(group)),
    probe: (group, replica) => call("probe", group, (node) => node.probe(group, replica)),
    transferLeadership: (group, target, options) =>
      call("transfer", group, (node) => node.transferLeadership(group, target, options))
  }
}
