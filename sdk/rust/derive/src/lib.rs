//! The derive macros of `quorate_sdk::Arguments` and `quorate_sdk::Stages`.
mod stages;

use proc_macro2::TokenStream;
use quote::quote;
use syn::{
    Attribute, Data, DeriveInput, Error, Expr, ExprLit, Field, Fields, Lit, LitStr, Meta, Result,
    spanned::Spanned,
};

/// Derives a command's arguments from a struct, one for each field.
#[proc_macro_derive(Arguments, attributes(argument))]
pub fn arguments(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let input = syn::parse_macro_input!(input as DeriveInput);
    expand(&input).unwrap_or_else(|error| error.to_compile_error()).into()
}

/// Derives a command's stages from an enum's variants.
#[proc_macro_derive(Stages, attributes(stage))]
pub fn stages(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let input = syn::parse_macro_input!(input as DeriveInput);
    stages::expand(&input).unwrap_or_else(|error| error.to_compile_error()).into()
}

fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let fields = match &input.data {
        Data::Struct(data) => &data.fields,
        _ => return Err(Error::new(input.span(), "Arguments can only be derived for a struct")),
    };
    let Fields::Named(fields) = fields else {
        return Err(Error::new(input.span(), "each argument needs a name: use named fields"));
    };
    let all = fields.named.iter().map(argument).collect::<Result<Vec<_>>>()?;
    let (described, read): (Vec<_>, Vec<_>) = all.into_iter().unzip();
    let name = &input.ident;
    let (generics, types, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #generics ::quorate_sdk::Arguments for #name #types #bounds {
            fn describe() -> ::std::vec::Vec<::quorate_sdk::Argument> {
                ::std::vec![#(#described),*]
            }
            fn read(args: &::quorate_sdk::Args) -> ::std::result::Result<Self, ::quorate_sdk::Failure> {
                ::std::result::Result::Ok(Self { #(#read),* })
            }
        }
    })
}

/// Generates the code that describes a field, and the code that reads it.
fn argument(field: &Field) -> Result<(TokenStream, TokenStream)> {
    let (ident, ty) = (&field.ident, &field.ty);
    let name = ident.as_ref().map(ToString::to_string).unwrap_or_default();
    let name = name.trim_start_matches("r#").replace('_', "-");
    let help = help(&field.attrs);
    if help.is_empty() {
        return Err(Error::new(field.span(), "add a doc comment: it becomes the flag's help"));
    }
    let mut changes = Vec::new();
    for attribute in field.attrs.iter().filter(|attribute| attribute.path().is_ident("argument")) {
        attribute.parse_nested_meta(|meta| {
            let is = |name: &str| meta.path.is_ident(name);
            if is("default") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(
                    quote! { argument.default = Some(#value.into()); argument.required = false; },
                );
            } else if is("conflicts") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(quote! { argument.conflicts.push(#value.into()); });
            } else if is("role") {
                let role: syn::Ident = meta.value()?.parse()?;
                changes.push(quote! { argument.roles.push(::quorate_sdk::ArgumentRole::#role); });
            } else if is("choice") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(quote! { argument.choices.push(#value.into()); });
            } else if is("scheduled_default") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(quote! { argument.scheduled_default = Some(#value.into()); });
            } else if is("needs_approval") {
                changes.push(quote! { argument.needs_approval = true; });
            } else if is("heading") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(quote! { argument.heading = Some(#value.into()); });
            } else if is("value_name") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(quote! { argument.value_name = Some(#value.into()); });
            } else if is("shown_as") {
                let value: LitStr = meta.value()?.parse()?;
                changes.push(quote! { argument.shown_as = Some(#value.into()); });
            } else if is("hidden") {
                changes.push(quote! { argument.hidden = true; });
            } else if is("file") {
                changes.push(quote! { argument.kind = ::quorate_sdk::ArgumentKind::File; });
            } else if is("trailing") {
                changes.push(quote! { argument.trailing = true; });
            } else if is("tunable") {
                changes.push(quote! { argument.tunable = true; });
            } else if is("program") {
                changes.push(quote! { argument.program = true; });
            } else if is("new_hosts") {
                changes.push(quote! { argument.new_hosts = true; });
            } else if is("secret") {
                changes.push(quote! { argument.secret = true; });
            } else {
                let known = "expected role, choice, scheduled_default, needs_approval, \
                             default, conflicts, file, new_hosts, program, secret, \
                             trailing, tunable, hidden, shown_as, heading or value_name";
                return Err(meta.error(known));
            }
            Ok(())
        })?;
    }
    let described = quote! {{
        #[allow(unused_mut)]
        let mut argument = <#ty as ::quorate_sdk::ArgumentValue>::describe(#name, #help);
        #(#changes)*
        argument
    }};
    let read = quote! { #ident: <#ty as ::quorate_sdk::ArgumentValue>::read(args, #name)? };
    Ok((described, read))
}

/// Returns the doc comment as one line, without its final full stop.
fn help(attributes: &[Attribute]) -> String {
    let line = |attribute: &Attribute| match &attribute.meta {
        Meta::NameValue(doc) if doc.path.is_ident("doc") => match &doc.value {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value().trim().to_owned()),
            _ => None,
        },
        _ => None,
    };
    let lines: Vec<String> = attributes.iter().filter_map(line).collect();
    lines.join(" ").trim().trim_end_matches('.').to_owned()
}
