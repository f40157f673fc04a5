/**
 * One configuration as editors, Windows and copy-and-paste write it: the same values, or one problem that names the
 * cause.
 */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, FileSystem, Redacted } from "effect"

import { secretFileNotices } from "../../src/config/checks/secretFileNotices.ts"
import { describeConfig } from "../../src/config/describeConfig.ts"
import { readArmoured } from "../../src/config/files/readArmoured.ts"
import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { AgentConfig, loadConfig } from "../AgentConfig.ts"
import { load, problemsOf } from "./problems.ts"

const sample = `# The agent of n1: é
cluster: prod
node:
  id: n1
  tags: { rack: "17" }
membership:
  interval: 2s
  peers:
    - { id: n2, address: "http://127.0.0.2:7481" }
    - id: n3
      address: http://127.0.0.3:7481
`

const utf16 = (text: string, isBigEndian = false): Uint8Array => {
  const bytes = Buffer.from(`\ufeff${text}`, "utf16le")
  return isBigEndian ? bytes.swap16() : bytes
}

const values = (text: string | Uint8Array) =>
  Effect.map(load(text), (loaded) => describeConfig(AgentConfig, loaded).map(({ path, value }) => [path, value]))

describe("a configuration reads the same", () => {
  const ways: Readonly<Record<string, string | Uint8Array>> = {
    "in UTF-8 with a byte-order mark": `\ufeff${sample}`,
    "in UTF-16 as Windows saves it": utf16(sample),
    "in UTF-16 with the high byte first": utf16(sample, true),
    "with line ends of Windows": sample.replaceAll("\n", "\r\n"),
    "with line ends of old Macs": sample.replaceAll("\n", "\r"),
    "without a line end at its end": sample.trimEnd(),
    "indented as a whole": sample.replace(/^/gm, "    "),
    "between the marks of a YAML document": `---\n${sample}...\n`,
    "with tabs between a key and its value": sample.replaceAll(/: (?=\w)/g, ":\t"),
    "with any character in a comment": sample.replace("é", "“no-break\u00a0space”\u200b")
  }
  for (const [name, text] of Object.entries(ways))
    it.effect(name, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* values(text), yield* values(sample))
      })
    )

  it.effect("with or without quotes around text that looks like a number or a switch", () =>
    Effect.gen(function* () {
      const { config } = yield* load("cluster: 007\nnode: { id: 17, zone: 1.10, tags: { ssd: true, rack: 0x1F } }\n")
      assert.strictEqual(config.cluster, "007")
      assert.strictEqual(config.node.id, "17")
      assert.strictEqual(config.node.zone, "1.10")
      assert.deepStrictEqual(config.node.tags, { ssd: "true", rack: "0x1F" })
    })
  )

  it.effect("with such text in a list that a variable holds", () =>
    Effect.gen(function* () {
      const peers = "[{ id: 2, address: 'http://127.0.0.2:7481' }]"
      const { config } = yield* load("cluster: prod\n", { COTERIE_MEMBERSHIP__PEERS: peers })
      assert.strictEqual(config.membership.peers[0]?.id, "2")
    })
  )
})

describe("the only problem told is the cause", () => {
  const noBreak = "found a no-break space; type a plain one"
  const causes: Readonly<Record<string, readonly [string | Uint8Array, string]>> = {
    "a no-break space after a colon": [sample.replace("id: n1", "id:\u00a0n1"), `$:4:6  ${noBreak}`],
    "no-break spaces as indentation": [sample.replaceAll("\n  ", "\n\u00a0\u00a0"), `$:9:1  ${noBreak}`],
    "a no-break space in braces": [sample.replace("{ rack", "{\u00a0rack"), `$:5:10  ${noBreak}`],
    "a no-break space after a value": [sample.replace("n1\n  tags", "n1\u00a0\n  tags"), `$:4:9  ${noBreak}`],
    "a tab as indentation": [
      sample.replaceAll("\n  ", "\n\t"),
      "$:4:1  is indented with a tab; YAML takes spaces only"
    ],
    "a Markdown fence": [`\`\`\`yaml\n${sample}\`\`\`\n`, "$:1:1  is a Markdown fence; remove the fence lines"],
    "the end of a Markdown fence": [`${sample}\`\`\`\n`, "$:12:1  is a Markdown fence; remove the fence lines"],
    "quotation marks of a word processor": [
      sample.replace('"17"', "“17”"),
      "$:5:17  found the quotation mark “; type a straight one"
    ],
    "a full-width colon": [sample.replace("cluster:", "cluster："), "$:2:8  found the full-width character ：; type :"],
    "full-width letters": [
      sample.replace("prod", "ｐｒｏｄ"),
      '$:2:10  cluster: expected 1 to 64 letters, digits and ._-, got "ｐｒｏｄ"; type it in plain letters'
    ],
    "a character that nobody sees": [
      sample.replace("cluster", "\u200bcluster"),
      "$:2:1  found an invisible character (U+200B); delete it"
    ],
    "no space after a colon": [
      sample.replace("cluster: prod", "cluster:prod"),
      '$:2:1  is not valid YAML: expected "key: value" on one line, with a space after the colon'
    ],
    "marks of a quoted mail, whose text is not repeated": [
      "> password: hunter2\n",
      "$:1:3  is not valid YAML: Not a YAML token"
    ],
    "another encoding": [Buffer.from(sample, "latin1"), "$: is not UTF-8 text at 1:20; save it as UTF-8"],
    "UTF-16 that nothing announces": [
      Buffer.from(sample, "utf16le"),
      "$: is not text, or is UTF-16 without a byte-order mark; save it as UTF-8"
    ]
  }
  for (const [name, [text, problem]] of Object.entries(causes))
    it.effect(name, () => Effect.map(problemsOf(text), (problems) => assert.deepStrictEqual(problems, [problem])))

  it.effect("but not a strange character in quotes on the same line", () =>
    Effect.map(problemsOf('cluster: prod\nnode: { zone: "“a”\u00a0b", id: [ }\n'), ([problem = ""]) =>
      assert.match(problem, /is not valid YAML/)
    )
  )
})

/** Loads a configuration beside files with these bytes; the secrets are those that it names. */
const withFiles = (text: string, written: Readonly<Record<string, string | Uint8Array>>) =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const folder = yield* files.makeTempDirectoryScoped()
    for (const [name, content] of Object.entries({ ...written, "coterie.yaml": text })) {
      yield* files.writeFile(`${folder}/${name}`, Buffer.from(content))
      yield* files.chmod(`${folder}/${name}`, 0o600)
    }
    const loaded = yield* loadConfig({ file: `${folder}/coterie.yaml`, environment: {} })
    const notices = yield* secretFileNotices(AgentConfig, loaded)
    return { config: loaded.config, notices: notices.map((notice) => notice.replaceAll(folder, "~")) }
  }).pipe(Effect.scoped, Effect.provide(NodeServices.layer))

const login = `cluster: prod
backend: { kind: rqlite, url: "http://127.0.0.1:4001", username: u, password_file: password }
`

const tls = (ca: string) =>
  `cluster: prod\nbackend: { kind: etcd, url: "https://127.0.0.1:2379", tls: { ca: ${ca} } }\n`

it.effect("a certificate has its original text in UTF-16, indented and with the line ends of old Macs", () =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const pem = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"
    const file = yield* files.makeTempFileScoped()
    yield* files.writeFile(file, utf16(pem.replaceAll("\n", " \r  ")))
    assert.strictEqual(yield* readArmoured(file), pem)
  }).pipe(Effect.provide(NodeServices.layer))
)

describe("a file with a secret", () => {
  const ways: Readonly<Record<string, string | Uint8Array>> = {
    "of one line": "hunter2\n",
    "with blanks and empty lines at its end": "hunter2 \t\n\n",
    "as Notepad saves it": "\ufeffhunter2\r\n",
    "as a redirection in PowerShell writes it": utf16("hunter2\r\n")
  }
  for (const [name, content] of Object.entries(ways))
    it.effect(`${name} holds the same secret`, () =>
      Effect.gen(function* () {
        const { config, notices } = yield* withFiles(login, { password: content })
        assert.strictEqual(Redacted.value(config.backend.password ?? Redacted.make("")), "hunter2")
        assert.deepStrictEqual(notices, [])
      })
    )

  const strange: Readonly<Record<string, readonly [string, string]>> = {
    "is empty": ["\n", "~/password is empty"],
    "begins with a space": [
      " hunter2\n",
      "~/password has white space before the secret; the white space counts as part of the secret"
    ],
    "holds two lines": ["hunter2\nhunter3\n", "~/password has several lines; all of them count as the secret"]
  }
  for (const [name, [content, notice]] of Object.entries(strange))
    it.effect(`that ${name} is told of`, () =>
      Effect.map(withFiles(login, { password: content }), ({ notices }) =>
        assert.deepStrictEqual(notices, [`backend.password_file: ${notice}`])
      )
    )

  it.effect("may hold keys with spaces around them, and the line ends of any system", () =>
    Effect.gen(function* () {
      const keys = [newSwimKey(), newSwimKey()]
      const text = "cluster: prod\nnode: { id: a }\nmembership: { keys_file: swim.keys, peers: [{ id: a }] }\n"
      for (const content of [keys.join("\r"), utf16(`${keys.join(" \r\n")}\r\n\r\n`), ` ${keys.join("\u00a0\n")}`]) {
        const { config } = yield* withFiles(text, { "swim.keys": content })
        assert.deepStrictEqual((config.membership.keys ?? []).map(Redacted.value), keys)
      }
    })
  )

  it.effect("that is no certificate, or is not there, is a problem of the configuration", () =>
    Effect.gen(function* () {
      const pem = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"
      yield* withFiles(tls("ca.pem"), { "ca.pem": utf16(pem) })
      const gone = yield* Effect.flip(withFiles(tls("gone.pem"), {}))
      assert.match(gone.message, /2:\d+ {2}backend\.tls\.ca: .*gone\.pem cannot be read: there is no such file$/)
      const other = yield* Effect.flip(withFiles(tls("ca.pem"), { "ca.pem": "AA==" }))
      assert.match(other.message, /ca\.pem holds no -----BEGIN line$/)
    })
  )
})
