/** The call as Effect's modules describe it. */
import { Schema } from "effect"
import { Rpc } from "effect/rpc"

/** `Question` and `Answer` as an RPC. */
export const Deposit = Rpc.make("Deposit", {
  payload: { account: Schema.String, amount: Schema.Finite },
  success: Schema.Struct({ account: Schema.String, balance: Schema.Finite })
})
