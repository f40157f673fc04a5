import { nats } from "../../../src/engines/nats/engine.ts"
import type { Suite } from "../Suite.ts"

export const natsSuite: Suite = { kind: nats, folders: ["nats"], edits: {} }
