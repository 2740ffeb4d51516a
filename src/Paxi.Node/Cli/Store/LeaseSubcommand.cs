using System.CommandLine.Completions;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary><c>lease</c>, and <c>put</c> with <c>--lease</c> or <c>--ttl</c>.</summary>
internal static class LeaseSubcommand
{
    private static readonly string[] Actions = ["grant", "renew", "revoke", "show", "list"];

    public static Subcommand Create(CliContext context)
    {
        var action = Inputs.Text("ACTION", Inputs.OneOf(Actions));
        action.CompletionSources.Add(static _ => Actions.Select(static word => new CompletionItem(word)));
        var what = Inputs.OptionalText(
            "WHAT", "for grant, the time to live in seconds; for renew, revoke and show, the lease ID");
        var key = Inputs.Word(
            "--key", "KEY", "for renew and revoke in a per-object protocol, such as wpaxos: the key of the lease");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "lease", HelpGroup.Store, "Manage leases, which make keys expire", "paxi lease grant 60")
        {
            Notes =
            [
                "grant prints a lease ID for put --lease. renew resets the time to live once. "
                + "revoke deletes the lease and its keys immediately.",
                "show prints the remaining time and the keys of a lease. list prints all lease IDs.",
                "In protocols such as wpaxos, a lease has only one key. Create it with put --ttl, "
                + "and pass --key to renew and revoke. grant, show and list are not available there.",
                StoreSubcommands.Outcomes,
            ],
        };
        subcommand.Add(action);
        subcommand.Add(what);
        common.AddTo(subcommand, key);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) =>
            StoreCall.RunAsync(
                context, common, parsed, cluster,
                Choose(parsed.GetRequiredValue(action), parsed.GetValue(what), parsed.GetValue(key)), cancellation));
        return subcommand;
    }

    public static async Task<int> PutAsync(StoreCall call, Put put)
    {
        var result = await call.DoAsync<PutResult>(put);
        var lease = LeaseText.Show(put.TimeToLive is null ? put.Lease : result.GrantedLease);
        return call.Done(put.TimeToLive is null ? "ok" : $"ok, lease {lease}", json =>
        {
            json.WriteKey("key", put.Key);
            json.WriteNumber("revision", result.Revision);
            json.WriteString("lease", lease);
        });
    }

    private static Func<StoreCall, Task<int>> Choose(string action, string? what, string? key)
    {
        if (!Actions.Contains(action))
        {
            throw new UsageException($"ACTION must be {Inputs.OneOf(Actions)}; got {Inputs.Quote(action)}");
        }

        if (key is not null && action is not ("renew" or "revoke"))
        {
            throw new UsageException($"--key is for renew and revoke, not for {action}");
        }

        if (action == "list")
        {
            return what is null
                ? ListAsync
                : throw new UsageException($"unexpected argument {Inputs.Quote(what)}: list takes no argument");
        }

        if (action == "grant")
        {
            return Durations.TryTimeToLive(what ?? "", out var time)
                ? call => GrantAsync(call, time)
                : throw Wrong(Durations.TimeToLive);
        }

        var id = LeaseText.TryId(what ?? "", out var given) ? given : throw Wrong(LeaseText.Id);
        return call => key is not null ? OnKeyAsync(call, action == "renew", key, id) :
            action switch
            {
                "renew" => RenewAsync(call, id),
                "revoke" => RevokeAsync(call, id),
                _ => ShowAsync(call, id),
            };

        UsageException Wrong(string mayBe) =>
            new($"{action} needs {mayBe}{(what is null ? "" : $"; got {Inputs.Quote(what)}")}");
    }

    private static async Task<int> GrantAsync(StoreCall call, TimeSpan time)
    {
        var lease = await call.DoAsync<LeaseResult>(new GrantLease(time) { Id = LeaseManager.NewId() });
        return call.Done(LeaseText.Show(lease.Id), json => WriteLease(json, lease.Id, lease.TimeToLive));
    }

    private static async Task<int> RenewAsync(StoreCall call, long id)
    {
        var time = (await call.DoAsync<RenewResult>(new RenewLeases([id]))).TimesToLive[0];
        return time > TimeSpan.Zero
            ? call.Done("ok", json => WriteLease(json, id, time))
            : call.NotDone(Replies.Failed($"lease {LeaseText.Show(id)} has expired or does not exist"));
    }

    private static async Task<int> RevokeAsync(StoreCall call, long id)
    {
        var result = await call.DoAsync<StoreResult>(new RevokeLease(id));
        return call.Done("ok", json =>
        {
            json.WriteString("lease", LeaseText.Show(id));
            json.WriteNumber("revision", result.Revision);
        });
    }

    private static async Task<int> OnKeyAsync(StoreCall call, bool renews, string key, long id)
    {
        var status = await call.Client.SendAsync(new GetStoreStatus { Mode = ReadMode.Any, Timeout = call.Timeout });
        if (status.Store is not StoreRefusal { Fault: StoreFault.NoOrder })
        {
            return status.Outcome == Outcome.Done
                ? throw new UsageException("this protocol has a total order, so a lease can have many keys; omit --key")
                : call.NotDone(status);
        }

        var result = await call.DoAsync<ConditionalResult>(
            renews ? KeyLeases.Renewal(key, id) : KeyLeases.Revocation(key, id));
        var ended = $"lease {LeaseText.Show(id)} has expired or does not belong to this key";
        return !result.Succeeded ? call.NotDone(Replies.Failed(ended))
            : call.Done("ok", json =>
            {
                WriteLease(json, id, KeyLeases.TimeToLiveOf(id));
                json.WriteNumber("revision", result.Revision);
            });
    }

    private static async Task<int> ShowAsync(StoreCall call, long id)
    {
        var lease = await call.DoAsync<LeaseResult>(new GetLease(id) { WantsKeys = true });
        var head = $"{lease.Remaining.TotalSeconds:0.###} of {lease.TimeToLive.TotalSeconds:0.###} s left, "
            + $"keys: {lease.Keys.Count}";
        return call.Done(string.Join('\n', [head, .. lease.Keys.Select(ValueText.Escape)]), json =>
        {
            WriteLease(json, id, lease.TimeToLive);
            json.WriteNumber("remaining_seconds", lease.Remaining.TotalSeconds);
            WriteAll(json, "keys", lease.Keys);
        });
    }

    private static async Task<int> ListAsync(StoreCall call)
    {
        var page = await call.DoAsync<LeasesResult>(new ListLeases());
        var ids = page.Ids.Select(LeaseText.Show).ToList();
        while (page.HasMore)
        {
            page = await call.DoAsync<LeasesResult>(new ListLeases(page.Ids[^1] + 1));
            ids.AddRange(page.Ids.Select(LeaseText.Show));
        }

        return call.Done(ids.Count == 0 ? null : string.Join('\n', ids), json => WriteAll(json, "leases", ids));
    }

    private static void WriteLease(Utf8JsonWriter json, long id, TimeSpan timeToLive)
    {
        json.WriteString("lease", LeaseText.Show(id));
        json.WriteNumber("ttl_seconds", timeToLive.TotalSeconds);
    }

    private static void WriteAll(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteKeyValue(text);
        }

        json.WriteEndArray();
    }
}
