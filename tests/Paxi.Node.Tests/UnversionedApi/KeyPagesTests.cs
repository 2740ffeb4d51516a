using System.Collections.Concurrent;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>A replica's list of keys takes bounded memory, however many it has.</summary>
[Trait("Category", "medium")]
public sealed class KeyPagesTests
{
    private const int PageBytes = 20_000;

    private static readonly string[] Keys = [.. Enumerable.Range(0, 5_000).Select(static n => $"k{n * 7919 % 5_000}")];

    private readonly ConcurrentQueue<int> _pages = new();

    [Fact]
    public async Task Pages_together_have_each_key_once_and_in_order()
    {
        // A key with many votes is named as often.
        var listed = await ListAsync([.. Enumerable.Repeat("k2", 2_000), .. Keys, .. Keys.Reverse()], After);
        Assert.Equal([.. Keys.Order(StringComparer.Ordinal), ""], listed);
        Assert.All(_pages, static keys => Assert.InRange(keys, 1, PageBytes / 40));
    }

    [Fact]
    public async Task A_list_has_no_end_when_the_quorums_may_have_changed_between_its_pages() =>
        Assert.DoesNotContain("", await ListAsync(Keys, static page => page < 2 ? After(0) : Changed(After(0))));

    [Fact]
    public void Lists_count_together_across_sweeps_but_not_across_changes()
    {
        var (first, joint) = (After(3), After(3).ToJoint([new(1, 1), new(1, 2)]));
        var afterLoss = joint.ToFinal() with { Generation = After(4).Generation };
        Assert.Equal(Of(first), Of(After(9)));
        Assert.All([joint, afterLoss, Changed(first)], later => Assert.NotEqual(Of(first), Of(later)));
        Assert.NotEqual(Of(joint), Of(afterLoss));

        static string Of(Epoch epoch) => KeyListing.QuorumsOf(epoch);
    }

    [Fact]
    public async Task Binary_keys_are_listed() =>
        Assert.Equal(["\udc80", "é", ""], await ListAsync(["é", "\udc80"], After));

    private static Epoch After(int sweeps) =>
        new(1 + sweeps, [new(1, 1)]) { Generation = new KeyGeneration { Number = sweeps } };

    private static Epoch Changed(Epoch epoch) => epoch.ToJoint(epoch.Voters).ToFinal();

    /// <returns>With an empty one for the mark at the end.</returns>
    private async Task<List<string>> ListAsync(string[] keys, Func<int, Epoch> epochOfPage)
    {
        using var system = ActorSystem.Create("keys");
        var replica = system.ActorOf(Props.Create(() => new Holder(keys, epochOfPage, _pages)));
        using var body = new MemoryStream();
        var context = new DefaultHttpContext { Request = { Method = "GET" }, Response = { Body = body } };
        var access = new ReplicaAccess(new(1, 1), "paxos", true, [], false, replica, ActorRefs.Nobody);
        await new KeysEndpoint(access) { PageBytes = PageBytes }.HandleAsync(context, new RestPath(KeysEndpoint.Path, ""));

        var listed = new List<string>();
        using var reader = new BinaryReader(new MemoryStream(body.ToArray()));
        while (reader.BaseStream.Position < body.Length)
        {
            listed.Add(KeyEncoding.GetString(reader.ReadBytes(reader.ReadUInt16())));
        }

        return listed;
    }

    private sealed class Holder(string[] keys, Func<int, Epoch> epochOfPage, ConcurrentQueue<int> pages) : UntypedActor
    {
        private int _requests;

        protected override void OnReceive(object message)
        {
            // The roles lose every other request.
            if (_requests++ % 2 == 0)
            {
                Sender.Tell(RolesRestarted.Instance);
                return;
            }

            var query = (KeysQuery)((RolesRequest)message).Request;
            query.Epoch = epochOfPage(pages.Count);
            query.Add(keys.Select(static key => new ObjectKey(KeyEncoding.GetBytes(key))));
            pages.Enqueue(query.Keys.Count);
            query.PassOn(Sender);
        }
    }
}
