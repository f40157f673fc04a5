/** What an agent without a Valkey Cluster says about slots. */
import { Membership } from "@coterie/membership"
import { Effect, Layer, Option } from "effect"

import { NotThere } from "../../api/problems.ts"
import { serve, serveNotThere } from "../../api/Routes.ts"
import { hasServer } from "../../core/labels.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { pinOfSlot } from "../drain/core/pins.ts"
import { unpin } from "../drain/decide.ts"
import { Workloads } from "../drain/Workloads.ts"
import { promotesByRank } from "../primaries/layer.ts"
import { BalanceGroup } from "../rebalancer/api.ts"
import { ShardBalance } from "../rebalancer/shards/ShardBalance.ts"
import { SlotPinsApi } from "./api.ts"
import { unknownSlots } from "./core/unknownSlots.ts"

const detail = "this agent balances no slots; set backend.kind: valkey"

/** Answers the routes with 404, and points to the agents that do have a Cluster. */
export const offLayer = Layer.effectDiscard(
  Effect.gen(function* () {
    const { members, self } = yield* Membership
    if (Option.isNone(yield* Effect.serviceOption(ShardBalance))) yield* serveNotThere(BalanceGroup, detail)
    yield* serve(SlotPinsApi, {
      pinSlot: () => Effect.fail(new NotThere({ detail })),
      unpinSlot: ({ params: { slot } }) => unpin(pinOfSlot(slot))
    })
    // Under Sentinel, agents label their servers too, and those have no slots.
    if ((yield* OpenEngines).all.some(promotesByRank)) return
    // A node with a Valkey server must not be taken for empty.
    const on = Effect.fnUntraced(function* (node: string) {
      const isBesideServer = (yield* members).some((member) => member.id === node && hasServer(member))
      return isBesideServer ? unknownSlots(`${self} has no Valkey backend; ask ${node}'s agent`) : []
    })
    yield* (yield* Workloads).register({ kind: "slots", isCounted: true, on })
  })
)
