//! Positional parameters, read one by one so that an error names the one that is wrong.

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::error::RpcError;
use crate::limits::Limits;

/// The positional parameters of one request, still as raw JSON. Missing parameters, `null` and `[]` are equivalent.
#[derive(Debug)]
pub(crate) struct Arguments<'a>(Vec<&'a RawValue>);

impl<'a> Arguments<'a> {
    /// Splits the JSON array of parameters into its elements. Fails if it is not an array.
    pub(crate) fn parse(raw: Option<&'a str>) -> Result<Self, RpcError> {
        match raw.map(str::trim) {
            None | Some("" | "null" | "[]") => Ok(Self(Vec::new())),
            Some(list) => serde_json::from_str(list)
                .map(Self)
                .map_err(|_| RpcError::invalid("invalid params: an array of positional parameters is accepted")),
        }
    }

    /// Deserialises the parameter at `index`, and fails if it is missing or invalid. `name` is used in the error.
    pub(crate) fn required<T: Deserialize<'a>>(&self, index: usize, name: &str) -> Result<T, RpcError> {
        let raw = self
            .0
            .get(index)
            .ok_or_else(|| RpcError::invalid(format!("missing value for required argument {index} ({name})")))?;
        read(raw, index, name)
    }

    /// Deserialises the parameter at `index`, or returns `None` if it is missing or null. `name` is used in the error
    /// for an invalid value.
    pub(crate) fn optional<T: Deserialize<'a>>(&self, index: usize, name: &str) -> Result<Option<T>, RpcError> {
        match self.0.get(index) {
            None => Ok(None),
            Some(raw) if raw.get() == "null" => Ok(None),
            Some(raw) => read(raw, index, name).map(Some),
        }
    }
}

fn read<'a, T: Deserialize<'a>>(raw: &'a RawValue, index: usize, name: &str) -> Result<T, RpcError> {
    serde_json::from_str(raw.get()).map_err(|e| RpcError::invalid(format!("invalid argument {index} ({name}): {e}")))
}

/// Refuses parameters that nest too deep or hold too many values, before any is decoded: a value of one byte takes a hundred in memory.
pub(crate) fn check_shape(json: &str, limits: &Limits) -> Result<(), RpcError> {
    let (depth, values) = shape(json);
    let Limits {
        json_depth,
        json_values,
        ..
    } = limits;
    if depth > *json_depth {
        return Err(RpcError::limit(format!(
            "the parameters nest {depth} levels deep, at most {json_depth}"
        )));
    }
    if values > *json_values {
        return Err(RpcError::limit(format!(
            "the parameters hold {values} values, at most {json_values}"
        )));
    }
    Ok(())
}

/// Returns the maximum nesting depth of a JSON text and the number of values in its arrays and objects. An empty
/// container counts as holding one value.
fn shape(json: &str) -> (usize, usize) {
    let mut values = 0;
    let mut depth = 0_usize;
    let mut deepest = 0;
    let mut quoted = false;
    let mut escaped = false;
    for byte in json.bytes() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if quoted => escaped = true,
            b'"' => quoted = !quoted,
            b'[' | b'{' if !quoted => {
                depth += 1;
                values += 1;
                deepest = deepest.max(depth);
            }
            b',' if !quoted => values += 1,
            b']' | b'}' if !quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    (deepest, values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_null_and_empty_parameters_are_the_same() {
        for raw in [None, Some("null"), Some("[]"), Some(" [] ")] {
            assert_eq!(Arguments::parse(raw).unwrap().optional::<u64>(0, "n").unwrap(), None);
        }
        assert!(Arguments::parse(Some("{\"n\":1}")).is_err());
    }

    #[test]
    fn an_error_names_the_parameter() {
        let arguments = Arguments::parse(Some("[true]")).unwrap();
        let missing = arguments.required::<u64>(1, "block").unwrap_err();
        assert_eq!(missing.message, "missing value for required argument 1 (block)");
        let wrong = arguments.required::<u64>(0, "number").unwrap_err();
        assert!(
            wrong.message.starts_with("invalid argument 0 (number): "),
            "{}",
            wrong.message
        );
    }

    #[test]
    fn shape_ignores_brackets_in_strings() {
        assert_eq!(shape(r#"["[[[", "\"[", {"a":[1]}]"#), (3, 5));
        assert_eq!(shape("1"), (0, 0));
        assert_eq!(shape(&"[".repeat(5000)), (5000, 5000));
    }
}
