import { execFileSync } from "node:child_process"

import { assert, it } from "vitest"

import { shellLine, shellWord } from "../../../src/rules.ts"

it("a shell reads each word as it was given", () => {
  const words = ["a b", "it's", "$(echo x)", "a;b", "*", "~", "[::1]:6379", "", "a\nb", "--flag=1"]
  const printed = execFileSync("sh", ["-c", shellLine(["printf", "%s|", ...words])], { encoding: "utf8" })
  assert.strictEqual(printed, `${words.join("|")}|`)
})

it("quotes a leading =, which zsh expands to the path of a command", () =>
  assert.deepStrictEqual(["=ls", "--flag=1"].map(shellWord), ["'=ls'", "--flag=1"]))
