/** The engine Valkey Cluster, which includes Redis Cluster. */
import { Effect } from "effect"

import { loginProblems } from "../../config/checks/backendProblems.ts"
import { loginKeyNames } from "../../config/sections/engineKeys.ts"
import { defineEngine } from "../EngineKind.ts"
import type { PrimariesOffer } from "../EnginePrimaries.ts"
import { valkeyKeys } from "./config.ts"
import { explain, recognize } from "./core/recognize.ts"
import type { MeasureSlots } from "./MeasureSlots.ts"

const plain = { isSecure: false, port: 6379 }
const secure = { isSecure: true, port: 6379 }

/** How any Valkey or Redis is found, in a Cluster or not. */
export const valkeyAddress = {
  schemes: { valkey: plain, valkeys: secure, redis: plain, rediss: secure, tls: secure },
  takesSockets: true,
  variables: { password: ["VALKEYCLI_AUTH", "REDISCLI_AUTH"] },
  // A server that refuses the login does not tell whether it is a Sentinel.
  loginHint: "if Sentinels have a password of their own, add --system-username default and --system-password-file",
  recognize,
  explain
}

/** The parts that the feature `slots` adds. */
interface SlotParts {
  readonly measureSlots: MeasureSlots
  readonly openPrimaries: PrimariesOffer["open"]
}

/** `backend.kind: valkey`. Without `parts`, `check` shows the servers and no plan. */
export const valkeyKind = (parts?: SlotParts) =>
  defineEngine({
    keys: valkeyKeys,
    title: "Valkey or Redis",
    reloadable: loginKeyNames,
    // `requirepass` is a password without a user.
    check: (engine) => loginProblems(engine, { isUserOptional: true }),
    address: {
      ...valkeyAddress,
      peerPort: { name: "cluster bus", offset: 10_000 },
      configFor: (url, access) => ({ url, ...access }),
      advice: {
        settings: [
          "primaries:",
          "  mode: advise # `advise` only names failovers; `act` spreads the primaries over hosts and zones",
          "rebalancer:",
          "  mode: advise # `advise` only plans; `act` moves slots",
          "  enableSlotStats: true # turns on the servers' cluster-slot-stats-enabled, which a plan needs"
        ],
        command: "rebalance"
      }
    },
    diagnosis: Effect.promise(async () => (await import("./diagnosis.ts")).diagnosis),
    open: (engine, key, options) =>
      Effect.flatMap(
        Effect.promise(() => import("./sessionLayer.ts")),
        ({ open }) => open(engine, key, options, parts?.measureSlots)
      ),
    ...(parts && { primaries: { noun: "shard", open: parts.openPrimaries } }),
    storeField: async () => (await import("./report/storeField.ts")).valkeyStoreField
  })
