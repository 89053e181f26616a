// Package cloud provides in-memory fakes of S3 and DynamoDB. They implement only what client/guard
// needs, and are small enough to review. They can return periodic conflicts, as the real services
// do for concurrent requests.
package cloud
