import { ConsensusGroups } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { etcdDriver, natsDriver, rqliteDriver } from "../../groups/engines/driverLayer.ts"
import type { Contact } from "./Contact.ts"

/** The agent's own driver for the node at this URL. It closes with the scope. */
export const openDriver = Effect.fnUntraced(
  function* ({ access, kind }: Pick<Contact, "access" | "kind">, url: string) {
    const engine = { ...access, url }
    const layer = yield* kind === "etcd"
      ? etcdDriver(engine, "backend", { rttSinceStart: true })
      : (kind === "nats" ? natsDriver : rqliteDriver)(engine, "backend")
    return Context.get(yield* Layer.build(layer), ConsensusGroups)
  },
  Effect.mapError(({ message }) => new CliFailure({ code: exitCode.usage, detail: message }))
)
