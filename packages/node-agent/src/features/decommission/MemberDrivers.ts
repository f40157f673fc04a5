import { Context, type Effect } from "effect"

import type { OpenEngine } from "../../runtime/engines/OpenEngines.ts"
import type { Executor } from "../groups/executor.ts"
import type { Primaries } from "../groups/Primaries.ts"
import type { GroupDelegates } from "./groupDelegates.ts"
import type { Fence } from "./makeFence.ts"

/** The engines whose members an operation changes. */
export class MemberDrivers extends Context.Service<
  MemberDrivers,
  {
    readonly groups: GroupDelegates
    /** This agent's engines that take members out by themselves. */
    readonly removing: ReadonlyArray<OpenEngine>
    readonly primaries: Effect.Effect<Primaries | undefined>
    readonly executor: Executor
    readonly fence: Fence
  }
>()("@coterie/node-agent/features/decommission/MemberDrivers") {}
