/** The methods that the benchmarks call. */
import type { Draw } from "@coterie/tools-trials/harness/randomNumbers"
import { DateTime, Option, Schema } from "effect"

import { drawText } from "../harness/drawText.ts"
import type { Message, Method } from "./CallSystem.ts"

type Deposit = Message & { readonly amount: number }
type Balance = Message & { readonly balance: number }

const deposit: Method<Deposit, Balance> = {
  request: Schema.Struct({ account: Schema.String, amount: Schema.Finite }),
  reply: Schema.Struct({ account: Schema.String, balance: Schema.Finite }),
  draw: ({ below }, account) => ({ account, amount: below(1e6) }),
  handle: async ({ account, amount }) => ({ account, balance: amount + 1 }),
  isReply: ({ amount }, { balance }) => balance === amount + 1
}

/** Sends rows, and gets them back. The methods differ only in the type of the field `at`. */
const echoRows = <At>(at: Schema.Codec<At, unknown>, fromMillis: (millis: number) => At) => {
  const Row = Schema.Struct({ id: Schema.String, amount: Schema.Int, note: Schema.String, at })
  const Rows = Schema.Struct({ account: Schema.String, rows: Schema.Array(Row) })
  const drawRow = (draw: Draw) => ({
    id: draw.below(2 ** 32).toString(16),
    amount: draw.below(1e6),
    note: drawText(draw, 5),
    at: fromMillis(Date.UTC(2027, 0) + draw.below(1e10))
  })
  const method: Method<typeof Rows.Type, typeof Rows.Type> = {
    request: Rows,
    reply: Rows,
    draw: (draw, account, size) => ({ account, rows: Array.from({ length: size }, () => drawRow(draw)) }),
    handle: async (request) => request,
    isReply: (request, reply) => reply.rows.at(-1)?.id === request.rows.at(-1)?.id
  }
  return method
}

export type MethodName = "deposit" | "integer" | "DateTime" | "Option"

export const methods: Readonly<Record<MethodName, Method>> = {
  deposit,
  integer: echoRows(Schema.Int, (millis) => millis),
  DateTime: echoRows(Schema.DateTimeUtc, (millis) => DateTime.makeUnsafe(millis)),
  Option: echoRows(Schema.Option(Schema.Int), Option.some)
}
