/** A feature's secret is treated like a built-in one, whichever schema declares it. */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, layer } from "@effect/vitest"
import { Effect, FileSystem, Layer, Redacted, Schema, SchemaGetter } from "effect"

import { defineFeature, FilePath, makeAgent, optional, required, Secret, withDefault } from "../../src/compose.ts"
import { secretFileNotices } from "../../src/config/checks/secretFileNotices.ts"
import { configFromCode } from "../../src/config/configFromCode.ts"
import { describeConfig } from "../../src/config/describeConfig.ts"
import { jsonSchemaText } from "../../src/config/jsonSchema.ts"
import { readConfig } from "../../src/config/loadConfig.ts"
import { configSchema } from "../../src/runtime/configSchema.ts"
import { changesBetween, settingsOf } from "../../src/runtime/reload/settings.ts"

const schemaOf = (keys) => configSchema([defineFeature({ name: "hook", config: { hook: keys } })])

/** Loads a file with this section `hook`. The file `secret` beside it holds `inFile`. */
const load = (schema, hook, { environment = {}, inFile = "", mode = 0o600 } = {}) =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const folder = yield* files.makeTempDirectoryScoped()
    const file = `${folder}/coterie.yaml`
    yield* files.writeFileString(file, `cluster: c\nnode: { id: a, stateFolder: /state }\nhook: ${hook}\n`)
    yield* files.writeFileString(`${folder}/secret`, inFile)
    for (const name of [file, `${folder}/secret`]) yield* files.chmod(name, mode)
    return yield* readConfig(schema, { file, environment })
  })

const problemsOf = (...given) => Effect.map(Effect.flip(load(...given)), ({ problems }) => problems.join("\n"))

const shown = (schema, loaded) =>
  describeConfig(schema, loaded).flatMap(({ path, value }) =>
    path.startsWith("hook.") ? [`${path}=${String(value)}`] : []
  )

const pinIn = (config) => Redacted.value(config.hook.pin)

const withSecret = (written, secret) => `{ value: ${written.replace("$", secret)} }`

const text = Schema.String.check(Schema.isMaxLength(12, { message: "expected at most 12 characters" }))

const secrets = {
  Secret: Secret.check(
    Schema.makeFilter((one) => Redacted.value(one).length <= 12 || "expected at most 12 characters")
  ),
  RedactedFromValue: Schema.RedactedFromValue(text),
  "RedactedFromValue that cannot be encoded": Schema.RedactedFromValue(text, { label: "l", disallowEncode: true }),
  Redacted: Schema.Redacted(text),
  "Redacted with a label": Schema.Redacted(text, { label: "l", disallowJsonEncode: true })
}

/** Where the secret stands, how that is written with `$` for the secret, and what is shown. */
const placesOf = (secret) => {
  const Login = Schema.Struct({ user: Schema.String, pin: secret })
  const Chain = Schema.Struct({
    pin: Schema.optionalKey(secret),
    next: Schema.optionalKey(Schema.suspend(() => Chain))
  })
  class Account extends Schema.Class("Account")({ pin: secret }) {}
  return {
    alone: [secret, "$", ["=***"]],
    nullable: [Schema.NullOr(secret), "$", ["=***"]],
    option: [Schema.OptionFromNullOr(secret), "$", ["=***"]],
    struct: [Login, "{ user: u, pin: $ }", [".user=u", ".pin=***"]],
    union: [Schema.Union([Schema.Boolean, secret]), "$", ["=***"]],
    "union of structs": [
      Schema.Union([Schema.Struct({ port: Schema.Int }), Login]),
      "{ user: u, pin: $ }",
      [".user=u", ".pin=***"]
    ],
    array: [Schema.Array(secret), "[$]", [".0=***"]],
    tuple: [Schema.Tuple([Schema.Int, secret]), "[1, $]", [".0=1", ".1=***"]],
    record: [
      Schema.Record(Schema.String, Schema.Array(Login)),
      "{ a: [{ user: u, pin: $ }] }",
      [".a.0.user=u", ".a.0.pin=***"]
    ],
    recursion: [Chain, "{ next: { pin: $ } }", [".next.pin=***"]],
    "renamed key": [Login.pipe(Schema.encodeKeys({ pin: "code" })), "{ user: u, code: $ }", ["=***"]],
    "beside an absent option": [
      Schema.Struct({ pin: secret, port: Schema.OptionFromOptionalKey(Schema.Int) }),
      "{ pin: $ }",
      [".pin=***"]
    ],
    class: [Account, "{ pin: $ }", ["=***"]]
  }
}

const fields = { pin: optional(Secret, ""), pin_file: optional(FilePath, "") }
class Credentials extends Schema.Class("Credentials")(fields) {}
const loadLogin = (login, inFile) =>
  load(schemaOf({ login: optional(login, "") }), "{ login: { pin_file: secret } }", { inFile, mode: 0o644 })
const readLogin = (login, inFile) => Effect.map(loadLogin(login, inFile), ({ config }) => config.hook.login)
const withPin = (pin) => Schema.Struct({ ...fields, pin: optional(pin, "") })

layer(NodeServices.layer)("a feature's secret", (it) => {
  for (const [name, secret] of Object.entries(secrets))
    describe(`declared by ${name}`, () => {
      for (const [place, [declared, written, lines]] of Object.entries(placesOf(secret)))
        it.effect(`is never shown, and needs a private file (${place})`, () =>
          Effect.gen(function* () {
            const schema = schemaOf({ value: optional(declared, "") })
            const loaded = yield* load(schema, withSecret(written, "swordfish"))
            assert.deepStrictEqual(
              shown(schema, loaded),
              lines.map((line) => `hook.value${line}`)
            )

            const before = yield* settingsOf(schema, loaded.config)
            const changesTo = (one) =>
              load(schema, withSecret(written, one)).pipe(
                Effect.flatMap(({ config }) => settingsOf(schema, config)),
                Effect.map((after) => changesBetween(before, after))
              )
            assert.isEmpty(yield* changesTo("swordfish"))
            const changes = yield* changesTo("swordfish2")
            assert.lengthOf(changes, 1)
            assert.notInclude(JSON.stringify(changes), "swordfish")

            assert.notInclude(yield* problemsOf(schema, withSecret(written, "swordfish-too-long")), "swordfish")
            assert.include(
              yield* problemsOf(schema, withSecret(written, "swordfish"), { mode: 0o644 }),
              "may read; chmod 600 it"
            )
          })
        )

      const schema = schemaOf({ pin_file: optional(FilePath, ""), pin: optional(secret, "") })

      it.effect("comes from digits, a variable or code", () =>
        Effect.gen(function* () {
          assert.strictEqual(pinIn((yield* load(schema, "{ pin: 0123 }")).config), "0123")
          const environment = { COTERIE_HOOK__PIN: "a: b" }
          assert.strictEqual(pinIn((yield* load(schema, "{}", { environment, mode: 0o644 })).config), "a: b")
          assert.strictEqual(
            pinIn(yield* configFromCode(schema, { cluster: "c", hook: { pin: Redacted.make("x") } })),
            "x"
          )
          assert.include(JSON.parse(jsonSchemaText(schema)).properties.hook.properties.pin.type, "string")
        })
      )

      it.effect("comes from a file of its own, which is checked", () =>
        Effect.gen(function* () {
          const loaded = yield* load(schema, "{ pin_file: secret }", { inFile: " swordfish\n" })
          assert.strictEqual(pinIn(loaded.config), " swordfish")
          assert.include(shown(schema, loaded), "hook.pin=***")
          assert.include((yield* secretFileNotices(schema, loaded)).join(), "white space before the secret")
          assert.match(
            yield* problemsOf(schema, "{ pin_file: secret }", { inFile: "swordfish-too-long" }),
            /secret does not hold a valid value for pin$/
          )
          assert.include(yield* problemsOf(schema, "{ pin: x }", { mode: 0o644 }), "use pin_file, or chmod 600")
        })
      )
    })

  it.effect("from a file replaces its default", () =>
    Effect.gen(function* () {
      const pin = withDefault(secrets.Redacted, Redacted.make("none"), "")
      const schema = schemaOf({ pin_file: optional(FilePath, ""), pin })
      assert.strictEqual(Redacted.value((yield* load(schema, "{}", { mode: 0o644 })).config.hook.pin), "none")
      const { config } = yield* load(schema, "{ pin_file: secret }", { inFile: "swordfish" })
      assert.strictEqual(Redacted.value(config.hook.pin), "swordfish")
    })
  )

  it.effect("is hidden with all the text that it is a part of", () =>
    Effect.gen(function* () {
      const login = Schema.String.pipe(
        Schema.decodeTo(Schema.Struct({ user: Schema.String, pin: Schema.Redacted(Schema.String) }), {
          decode: SchemaGetter.transform((both) => ({
            user: both.split(":")[0],
            pin: Redacted.make(both.split(":")[1])
          })),
          encode: SchemaGetter.transform(({ pin, user }) => `${user}:${Redacted.value(pin)}`)
        })
      )
      const schema = schemaOf({ login: optional(login, "") })
      assert.deepStrictEqual(shown(schema, yield* load(schema, '{ login: "u:swordfish" }')), ["hook.login=***"])
      assert.include(yield* problemsOf(schema, '{ login: "u:swordfish" }', { mode: 0o644 }), "other users may read")
    })
  )

  it.effect("arrives unchanged or is refused without a quote, whatever YAML makes of it", () =>
    Effect.gen(function* () {
      const schema = schemaOf({ pin: optional(Secret, ""), user: optional(Schema.String, "") })
      const signs = ["!!", "!a!", ">-", "|2", ...Array.from("!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~")]
      const slips = ["pin:swordfish", "pin swordfish", "pin=swordfish", "pin:swordfish: x", 'pin: "\\Uswordfish"']
      const cases = [
        ...signs.map((sign) => [`\n  pin: ${sign}swordfish`, `${sign}swordfish`]),
        ...slips.flatMap((slip) => [[`\n  ${slip}`], [`\n  ${slip}\n  user: u`], [`{ ${slip} }`]]),
        ["{ pin: a,swordfish }"]
      ]
      for (const [written, secret] of cases) {
        const { failure, success } = yield* Effect.result(load(schema, written))
        if (failure === undefined) assert.strictEqual(pinIn(success.config), secret, written)
        else assert.notInclude(failure.problems.join(), "sword", written)
      }
    })
  )

  it.effect("comes from its file in a class, as a number and as a list", () =>
    Effect.gen(function* () {
      const instance = yield* readLogin(Schema.NullOr(Credentials), "swordfish")
      assert.instanceOf(instance, Credentials)
      assert.strictEqual(Redacted.value(instance.pin), "swordfish")
      assert.strictEqual(
        Redacted.value((yield* readLogin(withPin(Schema.RedactedFromValue(Schema.Int)), "42")).pin),
        42
      )
      assert.deepStrictEqual((yield* readLogin(withPin(Schema.Array(Secret)), "a\nb\n")).pin.map(Redacted.value), [
        "a",
        "b"
      ])
    })
  )

  it.effect("refuses a file that cannot be read into it", () =>
    Effect.gen(function* () {
      const renamed = Schema.Struct({ pin: fields.pin, file: fields.pin_file }).pipe(
        Schema.encodeKeys({ file: "pin_file" })
      )
      for (const login of [renamed, Schema.OptionFromNullOr(Schema.Struct(fields))]) {
        const { problems } = yield* Effect.flip(loadLogin(login, "swordfish"))
        assert.include(problems.join(), "hook.login.pin_file: cannot be read into its secret")
      }
    })
  )

  it.effect("comes from its file if that key also takes other values", () =>
    Effect.gen(function* () {
      const pin_file = Schema.Union([FilePath, Schema.Literals([false, "none"])])
      const schema = schemaOf({ ...fields, pin_file: optional(pin_file, "") })
      assert.strictEqual(pinIn((yield* load(schema, "{ pin_file: secret }", { inFile: "x" })).config), "x")
      assert.deepStrictEqual((yield* load(schema, "{ pin_file: none }")).config.hook, { pin_file: "none" })
      const switched = Schema.Struct({ ...fields, pin_file: Schema.Union([FilePath, Schema.Literal(false)]) })
      assert.strictEqual(Redacted.value((yield* readLogin(switched, "x")).pin), "x")
    })
  )

  it.effect("leaves a file alone whose key is named after a section or a plain value", () =>
    Effect.gen(function* () {
      const section = Schema.Struct({ user: Schema.String, password: Secret })
      for (const pin of [section, Credentials, Schema.Array(section), Schema.Record(Schema.String, section)]) {
        const login = yield* readLogin(withPin(pin), "any text")
        assert.hasAllKeys(login, ["pin_file"])
        assert.match(login.pin_file, /^\/.+secret$/)
      }
      for (const pin of [section, Schema.String]) {
        const login = Schema.Struct({ ...withPin(pin).fields, token: fields.pin })
        assert.hasAllKeys((yield* readLogin(Schema.OptionFromNullOr(login), "any text")).value, ["pin_file"])
      }
    })
  )

  it.effect("keeps the agent from starting if code names only its file", () =>
    Effect.gen(function* () {
      const agent = makeAgent([defineFeature({ name: "hook", config: { hook: fields } })])
      const config = yield* agent.configFrom({ cluster: "c", hook: { pin_file: "secret" } })
      const { message } = yield* Effect.flip(Layer.build(agent.layer(config)))
      assert.include(message, "hook.pin_file: is read by loadConfig only; give pin in code")
    })
  )

  it.effect("may be a whole section", () =>
    Effect.gen(function* () {
      const schema = schemaOf({ login: optional(Schema.RedactedFromValue(Schema.Struct({ pin: text })), "") })
      assert.deepStrictEqual(shown(schema, yield* load(schema, "{ login: { pin: 1 } }")), ["hook.login=***"])
      assert.match(yield* problemsOf(schema, "{ login: { pin: swordfish-too-long } }"), /12 characters$/)
    })
  )
})

layer(NodeServices.layer)("a required secret", (it) => {
  const pin_file = optional(FilePath, "Its file.")
  const schema = schemaOf({ pin: required(secrets.Secret, "The PIN."), pin_file })

  it.effect("may come from its file alone, also as a list in a list of sections", () =>
    Effect.gen(function* () {
      assert.strictEqual(pinIn((yield* load(schema, "{ pin_file: secret }", { inFile: "1234" })).config), "1234")
      const logins = Schema.Array(Schema.Struct({ pins: Schema.Array(Secret), pins_file: FilePath }))
      const { config } = yield* load(schemaOf({ logins }), "{ logins: [{ pins_file: secret }] }", { inFile: "1\n2\n" })
      assert.deepStrictEqual(config.hook.logins[0].pins.map(Redacted.value), ["1", "2"])
      assert.notProperty(JSON.parse(jsonSchemaText(schema)).properties.hook, "required")
    })
  )

  it.effect("names both keys if neither is set, and its file if that is wrong", () =>
    Effect.gen(function* () {
      assert.match(yield* problemsOf(schema, "{}"), /hook\.pin.*is required, unless pin_file is set/)
      assert.match(yield* problemsOf(schema, "{ pin_file: gone }"), /hook\.pin_file.*gone/)
      const tooLong = yield* problemsOf(schema, "{ pin_file: secret }", { inFile: "swordfish-swordfish" })
      assert.match(tooLong, /does not hold a valid value for pin$/)
    })
  )
})
