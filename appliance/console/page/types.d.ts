// SPDX-License-Identifier: Apache-2.0
// Types that the console's modules share. Only the type checker reads this file.

/** A JSON object of a request or reply; docs/reference/rest-routes.md lists the fields. */
type Json = Record<string, any>;
type Content = Node | string | number | false | null | undefined | Content[];
type Values = Record<string, string>;
type Tone = "good" | "warning" | "critical" | "neutral";

interface Field {
  name: string;
  label: string;
  type?: "password" | "checkbox" | "number" | "textarea";
  value?: string;
  hint?: string;
  optional?: boolean;
  /** Labels by value: makes it a menu. */
  choices?: Values;
  /** A list command and one of its columns, searched while the user types. */
  suggest?: [string, string];
  /** Errors of the member that concern this field. */
  errors?: string[];
  /** Returns what is wrong with a value that is not empty. */
  check?(value: string, all: Values): string | false;
}

/** An entry of the `logins` column of proto/table/admin.def. */
interface Login {
  purpose: string;
  role: number;
  act: string;
}

/** What a keyring role's envelope is bound to. IDs and the ticket secret are in hex. */
interface Binding {
  keyring?: string;
  client?: string;
  role?: number;
  secret?: string;
}

/**
 * Seals the form's passwords with new challenges, and returns the `logins` of one request. A form that sends several commands
 * gives each one's `logins` column, and any passwords that it has generated, by field name.
 */
type Seal = (binding?: Binding, logins?: string, generated?: Values) => Promise<Json[]>;

/** A login to a keyring. `call` runs a row of key_actions.def. */
interface Keys {
  keyring: string;
  role: string;
  call(action: string, args: Json): Promise<Json>;
  logOut(): void;
}

interface Review {
  content: Content;
  /** The name to type, if the change is destructive. */
  confirm?: string;
  /** Added to the values of the request that follows. */
  values: Json;
}

/** A form. By default it posts `args` and its fields to `command`, with that command's passwords. */
interface Action {
  title: string;
  /** Text of the button that submits it. */
  label: string;
  /** The account's role must allow this command. */
  command: string;
  about?: Content;
  args?: Json;
  fields?: Field[];
  /** Replaces the command's own logins. */
  logins?: string;
  /** The keyring whose password is asked for, and the role if it is not the KRCO. */
  keyring?: string;
  role?: string;
  /** The name to type: marks the action as destructive. */
  confirm?: string;
  /** What to know before repeating it after a lost reply. */
  repeat?: string;
  line?(values: Json): string;
  /** A first step that changes nothing. */
  review?(values: Json, seal: Seal): Promise<Review>;
  send?(values: Json, seal: Seal, progress: (text: string) => void): Promise<Json>;
  /** Shown after success, instead of the reply's warning and next steps. */
  result?(reply: Json, values: Json): Content;
  /** Runs when the dialog closes after success. */
  after?(values: Json): void;
}

interface Column {
  title: string;
  /** The row's field, by which the member sorts. */
  field?: string;
  numeric?: boolean;
  cell?(row: Json): Content;
}

interface Table {
  name: string;
  columns: Column[];
  empty: string;
  actions?(row: Json): Content;
}

interface List extends Table {
  /** Requests a page: search, sort, order, offset and limit. With `anyOrder`, the user has not chosen the order. */
  load(query: Json, background: boolean, anyOrder?: boolean): Promise<Json>;
  sort?: string;
  descending?: boolean;
  /** The member returns the rows in a fixed order, and the view has its own search. */
  fixed?: boolean;
  everyMs?: number;
}
