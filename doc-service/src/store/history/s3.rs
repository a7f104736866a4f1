//! S3 as the object store (feature `s3`).

use http_body_util::{BodyExt, Limited};
use hyper::header::{HOST, USER_AGENT};
use hyper::{Request, Response};
use object_store::aws::AmazonS3Builder;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::prefix::PrefixStore;
use object_store::{ClientOptions, ObjectStore, RetryConfig};
use rustidocs_runtime::client::Encryption;
use shared::limits::HISTORY_READ_BYTES_MAX;

use crate::runtime::fetch::{Failure, fetch};

/// Opens a bucket, configured by the `AWS_*` environment variables.
pub(super) fn open(bucket: &str, prefix: &str) -> Result<Box<dyn ObjectStore>, Failure> {
    let s3 = AmazonS3Builder::from_env().with_bucket_name(bucket).with_http_connector(Transport);
    // Garage reports an error for a missing object in a bulk delete.
    let s3 = s3.with_disable_bulk_delete(true);
    let s3 = s3.with_retry(RetryConfig { max_retries: 3, ..RetryConfig::default() }).build()?;
    Ok(Box::new(PrefixStore::new(s3, prefix)))
}

/// Sends `object_store`'s requests like all our others, with the same proxy, CAs and rule for redirects.
#[derive(Debug)]
struct Transport;

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(Transport))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let sent = async {
            let (parts, body) = request.into_parts();
            let headers = parts.headers.iter().filter(|(name, _)| ![HOST, USER_AGENT].contains(name));
            let head = headers.fold(Request::builder().method(parts.method), |head, (name, value)| {
                head.header(name, value)
            });
            let url = parts.uri.to_string().parse()?;
            let body = body.collect().await?.to_bytes();
            let response = fetch(&url, head, body, &Encryption::default()).await?;
            let (parts, body) = response.into_parts();
            let body = Limited::new(body, HISTORY_READ_BYTES_MAX).collect().await?.to_bytes();
            Ok::<_, Failure>(Response::from_parts(parts, body.into()))
        };
        // Every request is safe to retry, because objects are immutable.
        sent.await.map_err(|failure| HttpError::new_boxed(HttpErrorKind::Connect, failure))
    }
}
