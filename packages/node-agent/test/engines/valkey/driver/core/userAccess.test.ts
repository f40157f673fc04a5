import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { askUsers } from "../../../../../src/engines/valkey/driver/askUsers.ts"
import { lackOf } from "../../../../../src/engines/valkey/driver/core/userAccess.ts"

/** What Coterie keeps of a server with these lines of `ACL LIST`, or with only these settings. */
const accessAt = (lines?: ReadonlyArray<string>, settings: ReadonlyArray<string> = []) =>
  Effect.runSync(askUsers((command) => Effect.succeed(command === "ACL LIST" ? lines : []), settings)).access

const app = (rules) => accessAt([`user app ${rules}`]).app

it.each([
  ["on #new ~* +@all", "on #old ~* +@all", "password"],
  ["on #old #new ~* +@all", "on #old ~* +@all", "password"],
  ["on #old ~* +@all", "on #old #new ~* +@all", undefined],
  ["on nopass ~* +@all", "on #old ~* +@all", "password"],
  ["on #old ~* +@all", "off #old ~* +@all", "password"],
  ["off #old ~* +@all", "off #new -@all", undefined],
  ["on nopass ~a:* ~b:* -@all +get", "on nopass ~a:* -@all +get", "permission"],
  ["on nopass ~* -@all +get +set", "on nopass ~* -@all +get", "permission"],
  ["on nopass ~* +@all", "on nopass ~* +@all -@write", "permission"],
  ["on nopass ~* &news +@all", "on nopass ~* resetchannels +@all", "permission"],
  ["on nopass -@all (~a:* +set)", "on nopass -@all (~b:* +set)", "permission"],
  ["on nopass ~* +@all (&news +subscribe)", "on nopass ~* +@all", "permission"],
  ["on nopass ~* &* +@all -del (~tmp:* +del)", "on nopass ~* &* +@all -del", "permission"],
  ["on nopass -@all (~a:* +set)", "on nopass ~* &* +@all", undefined],
  ["on nopass ~* alldbs +@all", "on nopass ~* resetdbs +@all", "permission"],
  ["on nopass %R~a:* -@all +get", "on nopass ~* +@all", undefined],
  ["on nopass ~a ~b -@all +get +set", "on sanitize-payload nopass ~b ~a alldbs -@all +set +get", undefined]
])("a primary has %j and its replica %j, so the replica lacks: %s", (primary, replica, lack) =>
  assert.strictEqual(lackOf(app(replica), app(primary), true), lack)
)

const withPassword = (password) => accessAt(undefined, ["requirepass", password]).default

it("compares requirepass if it may not list the users", () => {
  assert.strictEqual(lackOf(withPassword("old"), withPassword("new"), true), "password")
  assert.isUndefined(lackOf(withPassword("new"), withPassword("new"), true))
})

it("keeps no password, hash or pattern", () =>
  assert.notInclude(
    JSON.stringify([app("on #secret ~secret %R~secret &secret (~secret +get)"), withPassword("secret")]),
    "secret"
  ))
