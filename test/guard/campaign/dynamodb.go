package campaign

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/dynamoguard"
)

// items is a resource of DynamoDB items, guarded by dynamoguard.Write.
type items struct {
	endpoint string
	base     http.RoundTripper
}

// Attributes converts the guard's values to the SDK's types.
func Attributes(from map[string]dynamoguard.Value) map[string]types.AttributeValue {
	to := map[string]types.AttributeValue{}
	for name, value := range from {
		if value.S != "" {
			to[name] = &types.AttributeValueMemberS{Value: value.S}
		} else {
			to[name] = &types.AttributeValueMemberN{Value: value.N}
		}
	}
	return to
}

func keyOf(id string) map[string]types.AttributeValue {
	return map[string]types.AttributeValue{"id": &types.AttributeValueMemberS{Value: id}}
}

// text returns a string or number attribute, or "" if it is missing.
func text(item map[string]types.AttributeValue, name string) string {
	switch value := item[name].(type) {
	case *types.AttributeValueMemberN:
		return value.Value
	case *types.AttributeValueMemberS:
		return value.Value
	}
	return ""
}

// List implements dynamoguard.Table with a mark and a text item that holders append to. Both are in
// one table with the key "id".
type List struct {
	Client      *dynamodb.Client
	Table, Lock string
	Token       uint64
	Text        string // the text to append
}

func (l List) get(ctx context.Context, id string) (map[string]types.AttributeValue, error) {
	got, err := l.Client.GetItem(ctx, &dynamodb.GetItemInput{
		TableName: aws.String(l.Table), Key: keyOf(id), ConsistentRead: aws.Bool(true),
	})
	if err != nil {
		return nil, err
	}
	return got.Item, nil
}

// ReadMark implements dynamoguard.Table.
func (l List) ReadMark(ctx context.Context) (dynamoguard.Mark, error) {
	item, err := l.get(ctx, "mark of "+l.Lock)
	return dynamoguard.Mark{
		Token: text(item, dynamoguard.TokenAttribute), Writes: text(item, dynamoguard.WritesAttribute),
	}, err
}

// Prepare implements dynamoguard.Table.
func (l List) Prepare(
	ctx context.Context,
	mark dynamoguard.Expression,
) (func(context.Context) error, error) {
	item, err := l.get(ctx, l.Lock)
	for range 3 { // reads are safe to retry
		if err == nil {
			break
		}
		item, err = l.get(ctx, l.Lock)
	}
	if err != nil {
		return nil, err
	}
	before := text(item, "entries")
	next := keyOf(l.Lock)
	next["entries"] = &types.AttributeValueMemberS{
		Value: before + fmt.Sprintf("%d/%s/%d ", l.Token, l.Text, strings.Count(before, " ")),
	}
	return func(ctx context.Context) error {
		_, err := l.Client.TransactWriteItems(
			ctx,
			&dynamodb.TransactWriteItemsInput{TransactItems: []types.TransactWriteItem{
				{Update: &types.Update{
					TableName: aws.String(l.Table), Key: keyOf("mark of " + l.Lock),
					ConditionExpression: aws.String(mark.Condition), UpdateExpression: aws.String(mark.Update),
					ExpressionAttributeNames: mark.Names, ExpressionAttributeValues: Attributes(mark.Values),
				}},
				{Put: &types.Put{TableName: aws.String(l.Table), Item: next}},
			}},
		)
		return err
	}, nil
}

// Enter records the fence in the mark. A holder calls it once, after it is granted the lock.
func (l List) Enter(ctx context.Context, fence guard.Fence) error {
	entry, err := dynamoguard.Enter(fence)
	if err != nil {
		return err
	}
	_, err = l.Client.UpdateItem(ctx, &dynamodb.UpdateItemInput{
		TableName: aws.String(l.Table), Key: keyOf("mark of " + fence.Lock()),
		UpdateExpression: aws.String(entry.Update), ConditionExpression: aws.String(entry.Condition),
		ExpressionAttributeNames: entry.Names, ExpressionAttributeValues: Attributes(entry.Values),
		ReturnValuesOnConditionCheckFailure: types.ReturnValuesOnConditionCheckFailureAllOld,
	})
	var condition *types.ConditionalCheckFailedException
	if errors.As(err, &condition) {
		return dynamoguard.Refused(fence, text(condition.Item, dynamoguard.TokenAttribute))
	}
	return err
}

func (i *items) list(h *holder, lock string) List {
	client := dynamodb.NewFromConfig(configuration(i.endpoint, i.base, h))
	return List{Client: client, Table: "guarded", Lock: lock}
}

func (i *items) prepare(context.Context, string) error { return nil }

func (i *items) hold(ctx context.Context, h *holder, lock string) []writeResult {
	fence, err := guard.New(lock, h.token)
	if err != nil {
		return nil
	}
	one := i.list(h, lock)
	one.Token = h.token
	for range maxAttempts {
		if err = one.Enter(ctx, fence); err == nil || errors.Is(err, guard.ErrStale) {
			break
		}
	}
	var all []writeResult
	for _, write := range []string{h.name + "1", h.name + "2"} {
		one.Text = write
		if err == nil {
			result := outcomeOf(dynamoguard.Write(ctx, one, fence))
			all = append(all, writeResult{write: write, outcome: result})
		} else {
			all = append(all, writeResult{write: write, outcome: outcomeOf(err)})
		}
	}
	return all
}

func (i *items) entries(ctx context.Context, lock string) ([]entry, error) {
	item, err := i.list(nil, lock).get(ctx, lock)
	if err != nil {
		return nil, err
	}
	return parseEntries(text(item, "entries"))
}
