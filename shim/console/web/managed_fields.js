// Finds metadata.managedFields in the text of a Kubernetes object, by the indentation that the server gave it.

/** Stands for the lines that were taken out. No value's text has this character. */
export const FOLD = '\0';

/** The first line of the metadata and of the field, and what their further lines look like. */
const YAML = {metadata: 'metadata:', inMetadata: /^ {2}/, field: '  managedFields:', inField: /^ {2}[- ]/};
const JSON_TEXT = {metadata: '  "metadata": {', inMetadata: /^ {4}/, field: '    "managedFields": [', inField: /^ {4}[ \]]/};

/**
 * @param {Value} value
 * @returns {{text: string, folded: string}} the text with the line FOLD in place of `folded`, which may be ""
 */
export function foldManagedFields({format, text = ''}) {
  if (format !== 'protobuf' && format !== 'json' && format !== 'cbor') return {text, folded: ''};
  const syntax = format === 'protobuf' ? YAML : JSON_TEXT;
  const lines = text.split('\n');
  const endOf = (/** @type {number} */ first, /** @type {RegExp} */ inside) => {
    const end = lines.findIndex((line, i) => i > first && !inside.test(line));
    return end < 0 ? lines.length : end;
  };
  const metadata = lines.indexOf(syntax.metadata);
  const start = lines.indexOf(syntax.field, metadata);
  if (metadata < 0 || start < 0 || start >= endOf(metadata, syntax.inMetadata)) return {text, folded: ''};
  const folded = lines.splice(start, endOf(start, syntax.inField) - start, FOLD).join('\n');
  return {text: lines.join('\n'), folded};
}
