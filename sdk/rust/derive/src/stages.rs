//! `#[derive(Stages)]`: see `quorate_sdk::Stages`.
use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Error, Fields, LitStr, Result, Variant, spanned::Spanned};

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let Data::Enum(data) = &input.data else {
        return Err(Error::new(input.span(), "Stages can only be derived for an enum"));
    };
    let mut names = Vec::new();
    for variant in &data.variants {
        let name = stage_name(variant)?;
        if names.contains(&name) {
            return Err(Error::new(variant.span(), format!("two stages have the name {name}")));
        }
        names.push(name);
    }
    let variants = Vec::from_iter(data.variants.iter().map(|variant| &variant.ident));
    let stages = &input.ident;
    Ok(quote! {
        impl ::quorate_sdk::Stages for #stages {
            fn name(&self) -> &'static str {
                match *self { #(Self::#variants => #names,)* }
            }
            fn from_name(name: &str) -> ::std::option::Option<Self> {
                match name {
                    #(#names => ::std::option::Option::Some(Self::#variants),)*
                    _ => ::std::option::Option::None,
                }
            }
        }
    })
}

fn stage_name(variant: &Variant) -> Result<String> {
    if !matches!(variant.fields, Fields::Unit) {
        return Err(Error::new(variant.span(), "a stage cannot have fields"));
    }
    let mut name = String::new();
    for letter in variant.ident.to_string().chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.push(letter.to_ascii_lowercase());
    }
    for attribute in variant.attrs.iter().filter(|attribute| attribute.path().is_ident("stage")) {
        attribute.parse_nested_meta(|meta| {
            if !meta.path.is_ident("name") {
                return Err(meta.error("expected name"));
            }
            name = meta.value()?.parse::<LitStr>()?.value();
            Ok(())
        })?;
    }
    Ok(name)
}
