//! A parser for the subset of SQL that FISCO's console supports, built on sqlparser's tokenizer and low-level helpers.
//!
//! sqlparser's own statement parser is not used. It accepts hundreds of clauses, and silently ignoring one of them
//! would change the wrong rows. It also builds trees whose depth grows with the input, whereas this parser never
//! recurses.

use sqlparser::dialect::MySqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, Tokenizer, Whitespace};

use super::statement::{Comparison, Filter, Operation, Schema, Statement};

type Parsed<T> = Result<T, ParserError>;

/// The reason why a text is not a statement.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SyntaxError {
    #[error("a statement takes no comment (#, -- or /*); put the value in quotes")]
    Comment,
    /// The parser's description of what it expected, and where.
    #[error("{0}")]
    Unexpected(String),
    #[error(transparent)]
    Parser(ParserError),
}

/// Parses one SQL statement. The error states what was expected and at which position.
pub(crate) fn parse(text: &str) -> Result<Statement, SyntaxError> {
    if has_comment(text) {
        return Err(SyntaxError::Comment);
    }
    let parsed = Parser::new(&MySqlDialect {}).try_with_sql(text).and_then(|mut parser| {
        let statement = statement(&mut parser)?;
        let _ = parser.consume_token(&Token::SemiColon);
        match parser.next_token() {
            end if end.token == Token::EOF => Ok(statement),
            more => parser.expected(
                "the end of the statement (OR, ORDER BY, GROUP BY and a second row are not supported)",
                more,
            ),
        }
    });
    parsed.map_err(|error| match error {
        ParserError::TokenizerError(message) | ParserError::ParserError(message) => SyntaxError::Unexpected(message),
        other => SyntaxError::Parser(other),
    })
}

/// Returns whether the SQL text contains a comment. Comments are rejected because the parser would skip them: `k =
/// box#1 and a = 1` would select all rows with the key `box`.
fn has_comment(text: &str) -> bool {
    // The tokenizer unwraps MySQL's `/*! ... */`, and leaves no comment token for it.
    let text = text.replace("/*!", "/* ");
    // Tokenizer errors can be ignored here, because the parser reports them afterwards.
    let tokens = Tokenizer::new(&MySqlDialect {}, &text).tokenize().unwrap_or_default();
    tokens.iter().any(|token| {
        matches!(
            token,
            Token::Whitespace(Whitespace::SingleLineComment { .. } | Whitespace::MultiLineComment(_))
        )
    })
}

fn statement(parser: &mut Parser<'_>) -> Parsed<Statement> {
    use Keyword::{CREATE, DELETE, DESC, INSERT, SELECT, UPDATE};
    let (table, operation) = match parser.expect_one_of_keywords(&[CREATE, INSERT, SELECT, UPDATE, DELETE, DESC])? {
        CREATE => (name_after(parser, Keyword::TABLE)?, Operation::Create(schema(parser)?)),
        INSERT => {
            let table = name_after(parser, Keyword::INTO)?;
            let has_fields = parser.peek_token().token == Token::LParen;
            let fields = if has_fields { list(parser, name)? } else { vec![] };
            parser.expect_keyword_is(Keyword::VALUES)?;
            let values = list(parser, value)?;
            (table, Operation::Insert { fields, values })
        }
        SELECT => {
            let is_all = parser.consume_token(&Token::Mul);
            let fields = if is_all {
                vec![]
            } else {
                parser.parse_comma_separated(name)?
            };
            let table = name_after(parser, Keyword::FROM)?;
            let filter = filter(parser)?;
            (table, Operation::Select { fields, filter })
        }
        UPDATE => {
            let table = name(parser)?;
            parser.expect_keyword_is(Keyword::SET)?;
            let values = parser.parse_comma_separated(assignment)?;
            let filter = filter(parser)?;
            (table, Operation::Update { values, filter })
        }
        DELETE => (name_after(parser, Keyword::FROM)?, Operation::Delete(filter(parser)?)),
        _ => (name(parser)?, Operation::Describe),
    };
    Ok(Statement { table, operation })
}

fn list<T>(parser: &mut Parser<'_>, mut item: impl FnMut(&mut Parser<'_>) -> Parsed<T>) -> Parsed<Vec<T>> {
    parser.expect_token(&Token::LParen)?;
    let items = parser.parse_comma_separated(|parser| item(parser))?;
    parser.expect_token(&Token::RParen)?;
    Ok(items)
}

fn name(parser: &mut Parser<'_>) -> Parsed<String> {
    let next = parser.next_token();
    match &next.token {
        // A name must not contain a comma, because the contract takes the fields as one comma-separated string.
        Token::Word(word) if !word.value.contains(',') => Ok(word.value.clone()),
        _ => parser.expected("the name of a table or field", next),
    }
}

fn name_after(parser: &mut Parser<'_>, keyword: Keyword) -> Parsed<String> {
    parser.expect_keyword_is(keyword)?;
    name(parser)
}

/// Parses an SQL literal and returns it as a string. As in FISCO's console, an unquoted word counts as text.
fn value(parser: &mut Parser<'_>) -> Parsed<String> {
    let is_negative = parser.consume_token(&Token::Minus);
    let next = parser.next_token();
    match (&next.token, is_negative) {
        (Token::Number(..), true) => Ok(format!("-{}", next.token)),
        (Token::Number(..), false) => Ok(next.token.to_string()),
        (Token::SingleQuotedString(text) | Token::DoubleQuotedString(text), false) => Ok(text.clone()),
        (Token::HexStringLiteral(digits), false) => Ok(format!("0x{digits}")),
        (Token::Word(word), false) if word.keyword != Keyword::NULL => Ok(word.value.clone()),
        _ => parser.expected(
            "a number, a word or text in quotes (there is no null and no expression)",
            next,
        ),
    }
}

fn assignment(parser: &mut Parser<'_>) -> Parsed<(String, String)> {
    let field = name(parser)?;
    parser.expect_token(&Token::Eq)?;
    Ok((field, value(parser)?))
}

fn schema(parser: &mut Parser<'_>) -> Parsed<Schema> {
    const PRIMARY_KEY: [Keyword; 2] = [Keyword::PRIMARY, Keyword::KEY];
    let mut keys = Vec::new();
    let mut fields = Vec::new();
    list(parser, |parser| {
        if parser.parse_keywords(&PRIMARY_KEY) {
            keys.extend(list(parser, name)?);
            return Ok(());
        }
        let field = name(parser)?;
        // All values are text, so the type and its size are ignored.
        let kind = parser.next_token();
        if !matches!(&kind.token, Token::Word(word) if word.keyword != Keyword::PRIMARY) {
            return parser.expected("a type such as varchar", kind);
        }
        if parser.peek_token().token == Token::LParen {
            list(parser, |parser| parser.parse_literal_uint())?;
        }
        if parser.parse_keywords(&PRIMARY_KEY) {
            keys.push(field.clone());
        }
        fields.push(field);
        Ok(())
    })?;
    let place = fields.iter().position(|field| keys == [field.as_str()]);
    let wrong = || ParserError::ParserError("exactly one of the fields must be the primary key".to_owned());
    let key = fields.remove(place.ok_or_else(wrong)?);
    Ok(Schema { key, fields })
}

fn filter(parser: &mut Parser<'_>) -> Parsed<Filter> {
    if !parser.parse_keyword(Keyword::WHERE) {
        return parser.expected(
            "WHERE with the primary key (table scans, joins and expressions are not supported)",
            parser.peek_token(),
        );
    }
    let mut comparisons = vec![comparison(parser)?];
    while parser.parse_keyword(Keyword::AND) {
        comparisons.push(comparison(parser)?);
    }
    let mut limit = None;
    if parser.parse_keyword(Keyword::LIMIT) {
        let first = parser.parse_literal_uint()?;
        limit = Some(if parser.consume_token(&Token::Comma) {
            (first, parser.parse_literal_uint()?)
        } else if parser.parse_keyword(Keyword::OFFSET) {
            (parser.parse_literal_uint()?, first)
        } else {
            (0, first)
        });
    }
    Ok(Filter { comparisons, limit })
}

fn comparison(parser: &mut Parser<'_>) -> Parsed<Comparison> {
    let field = name(parser)?;
    let next = parser.next_token();
    let operator = match next.token {
        Token::Eq => "eq",
        Token::Neq => "ne",
        Token::Gt => "gt",
        Token::GtEq => "ge",
        Token::Lt => "lt",
        Token::LtEq => "le",
        _ => return parser.expected("one of =, !=, <, <=, > and >=", next),
    };
    let value = value(parser)?;
    Ok(Comparison { field, operator, value })
}
