using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Abd;
using Paxi.Protocols.Tests.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Abd;

/// <summary>A new voter that begins.</summary>
public sealed class BeginTests() : RoleSpec(AbdProtocol.Registers, protocol: new AbdProtocol(), adjust: static context => context with { Epoch = new Epoch(2, [First, Second, Third]) })
{
    [Fact]
    public void A_generation_is_reported_only_when_it_is_on_disk()
    {
        Tell(new Admit(7));
        Receive(new Ask(Second, 1, 7, [new Register(new ObjectKey("k"), default, null)]));
        var told = Sent<Answer>(Second);
        Assert.True(told.Count == 0 || Node.Disk.Count(2) > 0, "told, and not on the disk");
    }
}
