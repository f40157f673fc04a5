import { Effect } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { open as etcd } from "../../../engines/etcd/sessionLayer.ts"
import { open as nats } from "../../../engines/nats/sessionLayer.ts"
import { open as rqlite } from "../../../engines/rqlite/sessionLayer.ts"
import type { Contact } from "./Contact.ts"

/** The agent's own driver for the node at this URL. It closes with the scope. */
export const openDriver = Effect.fnUntraced(
  function* ({ access, kind, patience }: Pick<Contact, "access" | "kind" | "patience">, url: string) {
    const open = kind === "etcd" ? etcd : kind === "nats" ? nats : rqlite
    return (yield* open({ ...access, url }, "backend", { lookTimeout: patience })).groups
  },
  Effect.mapError(({ message }) => new CliFailure({ code: exitCode.usage, detail: message }))
)
