/** The engine NATS JetStream. */
import { Effect, Layer } from "effect"

import { loginProblems } from "../../config/checks/backendProblems.ts"
import { loginKeyNames, tokenKeys } from "../../config/sections/engineKeys.ts"
import { defineEngine } from "../EngineKind.ts"
import { natsKeys } from "./config.ts"
import { recognize } from "./core/recognize.ts"

/** Imported on demand, as each driver costs memory. */
const sessionLayer = Effect.promise(() => import("./sessionLayer.ts"))
const otherPorts = Effect.promise(() => import("./otherPorts.ts"))

export const nats = defineEngine({
  keys: natsKeys,
  title: "NATS",
  reloadable: [...loginKeyNames, ...Object.keys(tokenKeys), "system"],
  check: (engine) => loginProblems(engine),
  hidesReplicaAddresses: true,
  address: {
    schemes: { nats: { isSecure: false, port: 4222 }, tls: { isSecure: true, port: 4222 } },
    upgradesToTls: true,
    variables: {
      url: ["NATS_URL"],
      username: ["NATS_USER"],
      password: ["NATS_PASSWORD"],
      token: ["NATS_TOKEN"],
      credentials_file: ["NATS_CREDS"],
      ca: ["NATS_CA"],
      cert: ["NATS_CERT"],
      key: ["NATS_KEY"]
    },
    recognize,
    explainOtherPort: (engine, timeout) =>
      Effect.flatMap(otherPorts, ({ explainOtherPort }) => explainOtherPort(engine, timeout)),
    // With `no_advertise`, and across gateways, a server does not say where the others are.
    configFor: (url, access, given = []) => ({
      url,
      ...(given.length > 1 && { servers: given.filter((other) => other !== url) }),
      ...access
    }),
    explain: ({ detail }, address) => {
      const [, verb, subject] = /Permissions Violation for (\w+) to "([^"]+)"/.exec(detail) ?? []
      if (subject !== undefined)
        return `NATS at ${address} accepts the credentials, but the user may not ${verb === "Publish" ? "publish" : "subscribe"} to ${subject}; add that to its permissions`
      return /not enabled/i.test(detail)
        ? `this account has no JetStream on NATS at ${address}; log in as a user of the account that has the streams, or enable JetStream for this one`
        : undefined
    }
  },
  diagnosis: Effect.promise(async () => (await import("./driver/nats.ts")).natsDiagnosis),
  open: (engine, key) => Effect.flatMap(sessionLayer, ({ open }) => open(engine, key)),
  members: (engine, key) => Layer.unwrap(Effect.flatMap(sessionLayer, ({ members }) => members(engine, key)))
})
