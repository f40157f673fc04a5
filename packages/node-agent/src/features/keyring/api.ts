/** Routes that show and change the keys. */
import { KeyChange, KeyId } from "@coterie/membership"
import { Schema, Struct } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { CarriesSecrets } from "../../api/apiOf.ts"
import { describe } from "../../api/parameters.ts"
import { MutationRefused, NotThere } from "../../api/problems.ts"
import { KeyChangeRefused, KeyringChangeReport, KeyringReport } from "./responses.ts"

const { install } = KeyChange.cases
/** A key to use or remove; `force` passes over dead members. */
const ChosenKey = Schema.Struct({ keyId: KeyId, force: Schema.optionalKey(Schema.Boolean) })
const keyRefusals = [MutationRefused, NotThere, KeyChangeRefused] as const

/** The keys of the members. */
export const KeyringGroup = HttpApiGroup.make("keyring")
  .add(
    HttpApiEndpoint.get("keyring", "/v1/keyring", { success: KeyringReport, error: NotThere }).annotateMerge(
      describe("The ids of the keys that each member holds, and which one it seals with.")
    ),
    HttpApiEndpoint.post("installKey", "/v1/keyring/install", {
      payload: Schema.Struct(Struct.omit(install.fields, ["_tag"])),
      success: KeyringChangeReport,
      error: keyRefusals
    }).annotateMerge(describe("Give every member a key, which from then on opens what others seal with it.")),
    HttpApiEndpoint.post("useKey", "/v1/keyring/use", {
      payload: ChosenKey,
      success: KeyringChangeReport,
      error: keyRefusals
    }).annotateMerge(
      describe(
        "Have every member seal with a key; refused unless each holds it, and while one is dead without force."
      )
    ),
    HttpApiEndpoint.post("removeKey", "/v1/keyring/remove", {
      payload: ChosenKey,
      success: KeyringChangeReport,
      error: keyRefusals
    }).annotateMerge(
      describe(
        "Have every member forget a key; refused while one seals with it, and while one is dead without force."
      )
    )
  )
  .annotate(CarriesSecrets, true)
  .annotateMerge(OpenApi.annotations({ description: "The keys of the members." }))
