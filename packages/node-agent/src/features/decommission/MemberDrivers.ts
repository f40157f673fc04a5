import type { ValkeyMembers } from "@coterie/rebalancer/members/valkey"
import { Context } from "effect"

import type { GroupDelegates } from "./groupDelegates.ts"

/** The engines whose members an operation changes. */
export class MemberDrivers extends Context.Service<
  MemberDrivers,
  {
    readonly groups: GroupDelegates
    /** Undefined when this agent has no Valkey backend. */
    readonly valkey: ValkeyMembers | undefined
  }
>()("@coterie/node-agent/features/decommission/MemberDrivers") {}
