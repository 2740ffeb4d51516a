using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>delete --prefix</c>: one command where the store accepts that, and otherwise one piece after the other.
/// </summary>
internal sealed class PrefixDelete(CliContext context, StoreCall call)
{
    /// <summary>
    /// Well below what one command may delete, which leaves room for keys that are written meanwhile.
    /// </summary>
    private const int PieceKeys = 10_000;

    private long _deleted;
    private long _revision;

    /// <exception cref="PaxiException">The first delete or scan did not succeed.</exception>
    public async Task<int> RunAsync(string prefix)
    {
        var range = KeyRange.Prefix(prefix);
        try
        {
            await DeleteAsync(range);
        }
        catch (PaxiException fault) when (fault.Reply.Store is StoreRefusal { Fault: StoreFault.TooLarge })
        {
            return await InPiecesAsync(range);
        }
        catch (PaxiException fault) when (fault.Reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            return await KeyByKeyAsync(range);
        }

        return call.Done($"deleted {_deleted}", Write);
    }

    /// <summary>Ends the range just after the given key, unless that is the greatest possible key.</summary>
    private static KeyRange UpTo(KeyRange range, string last)
    {
        var head = range with { End = range.After(last).Start };
        return head.Contains(KeyEncoding.GetBytes(last)) ? head : range;
    }

    /// <summary>
    /// Each piece begins after the previous one, and the pieces end at the key that was last at the start. So writers
    /// of earlier or later keys cannot prolong the delete.
    /// </summary>
    private async Task<int> InPiecesAsync(KeyRange range)
    {
        var end = await call.DoAsync<ScanResult>(new Scan(range) { KeysOnly = true, Limit = 1, Descending = true });
        var rest = end.Entries is [var final] ? UpTo(range, final.Key) : range;
        var scan = new Scan(rest) { KeysOnly = true, Limit = PieceKeys };
        var page = await call.DoAsync<ScanResult>(scan);
        var total = page.Count;
        try
        {
            while (page.HasMore)
            {
                var last = page.Entries[^1].Key;
                await DeleteAsync(UpTo(rest, last));
                context.Error.WriteLine($"deleted {_deleted} of {total} keys");
                rest = rest.After(last);
                page = await call.DoAsync<ScanResult>(scan with { Range = rest });
                total = _deleted + page.Count;
            }

            await DeleteAsync(rest);
        }
        catch (PaxiException fault)
        {
            return call.Stopped(
                fault.Reply.Outcome, _deleted, $"{total} keys",
                $"{fault.Reply.Error}; run it again to delete the rest", Write);
        }

        return call.Done($"deleted {_deleted}", Write);
    }

    private async Task<int> KeyByKeyAsync(KeyRange range)
    {
        var hasBegun = false;
        var deletion = await call.DeleteKeyByKeyAsync(range, ReportProgress);
        _deleted = deletion.Deleted;
        _revision = StoreResult.NoRevision;
        return deletion.Stop switch
        {
            null => call.Done($"deleted {_deleted}", Write),
            var stop when !hasBegun => call.NotDone(stop),
            var stop => call.Stopped(
                stop.Outcome, _deleted, "the keys", $"{stop.Error}; run it again to delete the rest", Write),
        };

        void ReportProgress(long deleted)
        {
            if (!hasBegun)
            {
                hasBegun = true;
                context.Error.WriteLine("this protocol deletes the keys in steps, not atomically");
            }
            else if (deleted > _deleted)
            {
                _deleted = deleted;
                context.Error.WriteLine($"deleted {deleted} keys so far");
            }
        }
    }

    private async Task DeleteAsync(KeyRange range)
    {
        var result = await call.DoAsync<DeleteResult>(new DeleteRange(range));
        (_deleted, _revision) = (_deleted + result.Deleted, result.Revision);
    }

    private void Write(Utf8JsonWriter json)
    {
        json.WriteNumber("revision", _revision);
        json.WriteNumber("deleted", _deleted);
    }
}
