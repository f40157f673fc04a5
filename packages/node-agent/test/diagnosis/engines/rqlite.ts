import { rqlite } from "../../../src/engines/rqlite/engine.ts"
import type { Suite } from "../Suite.ts"

export const rqliteSuite: Suite = { kind: rqlite, folders: ["rqlite"], edits: {} }
