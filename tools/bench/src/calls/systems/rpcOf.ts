import { Rpc } from "effect/rpc"

import type { Method } from "../CallSystem.ts"

/** A method as Effect's modules describe it. */
export const rpcOf = ({ reply, request }: Method) => Rpc.make("Call", { payload: request, success: reply })
