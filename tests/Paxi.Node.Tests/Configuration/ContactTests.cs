using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>Addresses as people type them, and as a handshake tells them. Nothing is connected.</summary>
public sealed class ContactTests
{
    private static readonly string[] Schemes =
        ["", Contact.HttpScheme, Contact.RemoteScheme, Contact.HttpsScheme, Contact.SecureRemoteScheme];

    [Fact]
    public void A_list_reads_as_it_was_written()
    {
        var random = new Random(1);
        for (var round = 0; round < 500; round++)
        {
            var contacts = Enumerable.Range(0, random.Next(1, 6)).Select(_ => Draw(random)).ToArray();
            var text = string.Join(round % 2 == 0 ? "," : "/ , ", contacts.AsEnumerable());
            Assert.Equal(contacts, Contact.ParseList("--at", text).ToArray());
        }
    }

    [Fact]
    public void A_slip_of_the_finger_gives_a_usable_address_or_one_line()
    {
        const string keys = ":/@[].-_%#?\"\\${ \n\u001b09aé";
        var random = new Random(2);
        for (var round = 0; round < 2000; round++)
        {
            var text = Draw(random).ToString();
            text = text.Insert(random.Next(1, text.Length), keys[random.Next(keys.Length)].ToString());
            if (Contact.Find(text) is { } contact)
            {
                Assert.Equal(contact, Contact.Find(contact.ToString()));
                Assert.Equal((contact.Host, contact.Port, "/"), (contact.Rest.Host, contact.Rest.Port, contact.Rest.PathAndQuery));
            }
            else
            {
                var line = Assert.Throws<ConfigurationException>(() => Contact.ParseList("--at", text)).Message;
                Assert.DoesNotContain(line, char.IsControl);
            }
        }
    }

    [Theory]
    [InlineData(",")]
    [InlineData("host")]
    [InlineData("host:0")]
    [InlineData("host:65536")]
    [InlineData("::1:80")]
    [InlineData("ftp://host:1")]
    [InlineData("http://user@host:1")]
    [InlineData("http://host:1/key")]
    [InlineData("akka.tcp://other@host:1")]
    public void What_is_none_is_told_the_forms(string text) => Assert.EndsWith(
        Contact.Forms, Assert.Throws<ConfigurationException>(() => Contact.ParseList("--at", text)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_handshake_names_a_node_only_when_it_is_whole_and_of_Paxi()
    {
        var random = new Random(3);
        for (var round = 0; round < 500; round++)
        {
            var node = Draw(random) with { Scheme = Contact.RemoteScheme };
            var body = Greeting.Frame("paxi", node.Host, node.Port)[4..];
            Assert.Equal(node, Greeting.Origin(body));
            Assert.Null(Greeting.Origin(body[..random.Next(body.Length)]));
            Assert.Null(Greeting.Origin(Greeting.Frame("other", node.Host, node.Port)[4..]));
            random.NextBytes(body);
            Assert.Null(Greeting.Origin(body));
        }
    }

    private static Contact Draw(Random random) => new(
        Schemes[random.Next(Schemes.Length)],
        random.Next(3) switch
        {
            0 => $"10.0.{random.Next(256)}.{random.Next(256)}",
            1 => $"[fd00::{random.Next(1, 65536):x}]",
            _ => $"node_{random.Next(100)}.zone-a.example",
        },
        random.Next(1, 65536));
}
