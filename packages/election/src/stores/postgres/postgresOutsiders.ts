/**
 * Roles that may write the table of leases, although no process of the cluster uses them.
 *
 * A process logs in, and has its privileges itself or inherits them from a group. A data API instead switches to a role
 * such as Supabase's `anon` on behalf of its clients, and default privileges give that role every new table.
 */

/** An SQL condition: no process has the privileges of `role` on the table `pg_class`. Administrators inherit many roles. */
const isUnused = (role: string): string => `
  (pg_has_role(relowner, 'USAGE') OR NOT pg_has_role(${role}, 'USAGE')) AND NOT EXISTS(
    SELECT FROM pg_roles login WHERE rolcanlogin AND (login.oid = ${role} OR
      NOT rolbypassrls AND pg_has_role(login.oid, ${role}, 'USAGE') AND NOT pg_has_role(login.oid, relowner, 'USAGE')))`

const listed = (condition: string): string => `(
  SELECT string_agg(DISTINCT CASE WHEN given.grantee = 0 THEN 'PUBLIC' ELSE given.grantee::regrole::text END, ', ')
  FROM aclexplode(relacl) given
  WHERE given.grantee <> relowner AND CASE WHEN given.grantee = 0 THEN TRUE ELSE ${isUnused("given.grantee")} END
    AND ${condition})`

/** An SQL expression for a row of `pg_class`: its outsiders as `REVOKE` takes them, or null. */
export const outsiders = listed("given.privilege_type IN ('INSERT', 'UPDATE', 'DELETE', 'TRUNCATE')")

/**
 * Likewise, the outsiders whose privileges come from default privileges, so that nobody has chosen them for this table.
 * A process needs no `DELETE`, so the `GRANT` that our errors name is never undone.
 */
export const outsidersByDefault = listed(`given.grantee <> 0 AND given.privilege_type = 'DELETE' AND EXISTS(
  SELECT FROM pg_default_acl, aclexplode(defaclacl) preset
  WHERE defaclobjtype = 'r' AND defaclnamespace IN (0, relnamespace)
    AND preset.grantee = given.grantee AND preset.privilege_type = 'DELETE')`)

export const revokeAll = (table: string, roles: string): string => `REVOKE ALL ON ${table} FROM ${roles}`
