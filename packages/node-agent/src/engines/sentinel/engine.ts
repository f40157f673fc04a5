/**
 * The engine Valkey or Redis outside a Cluster: a single server, a primary with replicas, or the primaries that
 * Sentinels watch.
 */
import { Effect } from "effect"

import { loginProblems } from "../../config/checks/backendProblems.ts"
import { loginKeyNames } from "../../config/sections/engineKeys.ts"
import { defineEngine } from "../EngineKind.ts"
import { valkeyAddress } from "../valkey/engine.ts"
import { sentinelKeys } from "./config.ts"

const session = Effect.promise(() => import("./sessionLayer.ts"))

/** `backend.kind: sentinel`. */
export const sentinel = defineEngine({
  keys: sentinelKeys,
  title: "Valkey or Redis",
  reloadable: [...loginKeyNames, "system"],
  check: (engine) => loginProblems(engine, { isUserOptional: true }),
  address: {
    ...valkeyAddress,
    configFor: (url, access) => ({ url, ...access }),
    variantOf: {
      kind: "valkey",
      test: (engine, timeout) => Effect.flatMap(session, ({ isOutsideCluster }) => isOutsideCluster(engine, timeout))
    },
    advice: {
      settings: [
        "primaries:",
        "  mode: advise # `act` returns the primary to the server with the best replica-priority"
      ],
      command: "history"
    }
  },
  diagnosis: Effect.promise(async () => (await import("./diagnosis.ts")).diagnosis),
  open: (engine, key, options) => Effect.flatMap(session, ({ open }) => open(engine, key, options))
})
